$(call shtest,regress/net/pending_test)
