$(call shtest,regress/net/damage_test)
