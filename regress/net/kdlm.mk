$(call shtest,regress/net/kernel_test)
$(call prog,regress/net/ranges,regress/net/ranges.c,)
$(call shtest,regress/net/kdlm_test)
$(call prog,regress/net/as_kernel,regress/net/as_kernel.c $(addprefix clusterd/base/,writes.c log.c),$(O)/clusterd/kdlm/libplock.a $(O)/clusterd/libclusterd.a)
$(call shtest,regress/net/kernel_locks_test)

.PHONY: check-kernel
check-kernel: all
	@KERNEL=yes kyua test -k regress/Kyuafile --build-root=$(abspath $(O))/regress net/kdlm_test
$(call prog,regress/net/as_kdlm,regress/net/as_kdlm.c $(addprefix clusterd/base/,bound.c writes.c log.c),$(O)/clusterd/libclusterd.a)
# A clusterd that can neither restart this machine nor arm its watchdog.
$(call prog,regress/net/clusterd_mock,regress/net/as_machine.c $(DAEMON_SRCS) $(FENCE_SRCS) $(CONF_SRCS),$(O)/clusterd/libcore.a $(LOOP_LIBS) -lseccomp -lsodium -lyaml -lblkid -lexpat -Xlinker --wrap=reboot -Xlinker --wrap=watchdog_system)
