# The membership providers.  Each is built only if the headers that it needs exist.

# $(call provider,NAME,HEADERS,CFLAGS,LIBRARIES)
define provider_
ifeq ($$(shell $$(CC) $$(CPPFLAGS) $$(CFLAGS) $(3) $(addprefix -include ,$(2)) \
    -E - </dev/null >/dev/null 2>&1 && echo found),found)
CFLAGS_clusterd_provider_$(1) := $(3)
$$(call prog,sbin/clusterd-provider-$(1),clusterd/provider/$(1).c clusterd/provider/output.c,$(4))
INSTALL_SBIN += $(O)/sbin/clusterd-provider-$(1)
endif
endef
provider = $(eval $(call provider_,$(1),$(2),$(3),$(4)))

$(call provider,corosync,corosync/cmap.h corosync/quorum.h,,-lcmap -lquorum -lcorosync_common)
HEARTBEAT_CFLAGS ?= -isystem /usr/include/heartbeat \
    $(patsubst -I%,-isystem %,$(shell $(PKG_CONFIG) --cflags glib-2.0 2>/dev/null))
$(call provider,heartbeat,hb_api.h ocf/oc_event.h,$(HEARTBEAT_CFLAGS),-lccmclient -lhbclient)
$(if $(findstring WITHOUT_TIPC,$(CPPFLAGS)),,$(call provider,tipc,linux/tipc.h,,))
