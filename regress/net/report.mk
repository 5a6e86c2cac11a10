$(call shtest,regress/net/report_test)
