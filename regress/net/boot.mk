$(call shtest,regress/net/boot_test)
