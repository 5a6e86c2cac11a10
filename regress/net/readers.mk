$(call shtest,regress/net/readers_test)
