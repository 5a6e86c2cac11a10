# Datagrams between nodes: sealed, heard, in order; who answers, and when.
CORE_SRCS += $(addprefix clusterd/core/link/,beat.c link.c link_beat.c link_clock.c link_due.c \
	     link_keys.c link_mtu.c link_nodes.c link_path.c link_policy.c \
	     link_relay.c link_session.c link_stranger.c seal.c stream.c wire.c)
