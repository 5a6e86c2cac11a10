# Requests that wait for another node, beside those that need not.
$(call shtest,regress/net/waiters_test)
