# The long runs of tests with real daemons.
KYUA = kyua test -k regress/Kyuafile --build-root=$(abspath $(O))/regress

.PHONY: check-kernel check-pacemaker check-providers check-scsi deps-scsi
check-kernel: all
	@KERNEL=yes $(KYUA) net/kernel/kdlm_test

check-pacemaker: all
	@PACEMAKER=all $(KYUA) net/fence/pacemaker_test net/corosync

check-providers: all
	@PROVIDERS=yes $(KYUA) net/provider

check-scsi: all
	@SCSI=yes $(KYUA) net/fence/scsi_test net/admin/create_test:scsi \
	    net/admin/create_test:scsi_kept

deps-scsi:
	@sh regress/deps.sh scsi
