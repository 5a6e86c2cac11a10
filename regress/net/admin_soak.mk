$(call shtest,regress/net/admin_soak_test)
