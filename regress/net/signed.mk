# A reload that is signed, and the rights of the processes around it.
$(call shtest,regress/net/signed_test)
