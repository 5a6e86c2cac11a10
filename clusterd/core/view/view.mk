# Who is a member: views, votes, quorum, leases.
CORE_SRCS += $(addprefix clusterd/core/view/,command.c lease.c member.c member_qdevice.c qdevice.c \
	     member_conf.c member_graph.c member_hold.c member_out.c member_part.c \
	     member_round.c member_spare.c member_vote.c member_wire.c quorum.c \
	     quorum_cmd.c quorum_value.c revise.c revise_join.c \
	     revise_peer.c revise_refusal.c revise_request.c vote.c vote_options.c)
