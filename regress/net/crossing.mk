# Calls that cross another node's change of mode, list or name.
$(call shtest,regress/net/crossing_test)
