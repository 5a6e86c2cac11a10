$(call shtest,regress/net/guide_test)
