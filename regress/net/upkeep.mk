$(call shtest,regress/net/upkeep_test)
