# Stores through mappings, long appends and direct writes, with real kernels.
$(call shtest,regress/net/datapath_test)
