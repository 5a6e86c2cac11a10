# Every way to reach a file, compared with a local file system.
WAYS_SRCS := regress/net/ways.c regress/net/ways_async.c
$(call prog,regress/net/matrix,$(addprefix regress/net/,matrix.c matrix_events.c matrix_known.c) $(WAYS_SRCS),-pthread)
$(call prog,regress/net/hop,regress/net/hop.c $(WAYS_SRCS),-pthread)
$(call shtest,regress/net/matrix_test)
