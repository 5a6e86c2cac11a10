$(call shtest,regress/net/fstab_test)
