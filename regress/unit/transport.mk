# Links, sessions, streams and what seals them.
$(foreach t,wire seal stream,$(call test,regress/unit/$(t)_test,regress/unit/$(t)_test.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium))
$(foreach t,link link_burst link_clock link_due link_hello link_keys link_mtu link_nodes link_policy link_relay beat,$(call test,regress/unit/$(t)_test,regress/unit/$(t)_test.c regress/unit/link_world.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium))
$(call test,regress/unit/loop_test,regress/unit/loop_test.c clusterd/base/loop.c clusterd/base/log.c,$(LOOP_LIBS))
$(call test,regress/unit/memory_test,regress/unit/memory_test.c clusterd/memory.c clusterd/base/room.c clusterd/heap.c clusterd/base/loop.c clusterd/base/log.c,$(LOOP_LIBS))
