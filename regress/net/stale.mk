# What the kernels of several nodes remember of a file.
$(call prog,regress/net/stale,regress/net/stale.c regress/net/stale_data.c,)
$(call shtest,regress/net/stale_test)
$(call shtest,regress/net/maps_test)
$(call shtest,regress/net/twins_test)
