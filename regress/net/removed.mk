$(call shtest,regress/net/removed_test)
