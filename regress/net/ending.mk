$(call shtest,regress/net/ending_test)
