$(call shtest,regress/net/stored_test)
