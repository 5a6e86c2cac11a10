# Tests of libdlm.  The client finds our library only through clusterd-libdlm.
$(call prog,regress/rig/net/dlm_client,regress/rig/net/dlm_client.c,-L$(O)/lib -l:libdlm.so.3 -pthread)
$(O)/regress/rig/net/dlm_client: $(O)/lib/libdlm.so.3

# lvmlockd shares a volume group between guests that have no dlm module.
.PHONY: transcript-lvm
transcript-lvm: product
	@regress/interop/libdlm_lvm $(O)
