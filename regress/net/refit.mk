$(call shtest,regress/net/refit_test)
