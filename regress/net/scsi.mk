$(call shtest,regress/net/scsi_test)

.PHONY: deps-scsi check-scsi
deps-scsi:
	@sh regress/deps.sh scsi

check-scsi: all
	@SCSI=yes kyua test -k regress/Kyuafile --build-root=$(abspath $(O))/regress net/scsi_test
