$(call shtest,regress/net/troubles_test)
