# Who must be switched off, and what proves that it was.
CORE_SRCS += $(addprefix clusterd/core/fencing/,fencing.c fencing_cmd.c fencing_hears.c \
	     fencing_lives.c fencing_doubt.c fencing_conf.c fencing_run.c fencing_table.c fencing_tested.c \
	     fencing_reset.c fencing_spare.c devices.c devices_ask.c devices_conf.c devices_tell.c \
	     plan.c fencing_over.c past.c unfence.c)
