$(call shtest,regress/net/why_lock_test)
