# The installed files and their destinations.  Installing builds nothing else.
include conf/deb.mk
include conf/html.mk
include conf/rpm.mk

unitdir		?= $(prefix)/lib/systemd/system
generatordir	?= $(unitdir)-generators
sysusersdir	?= $(prefix)/lib/sysusers.d
tmpfilesdir	?= $(prefix)/lib/tmpfiles.d
udevdir		?= $(prefix)/lib/udev/rules.d
docdir		?= $(prefix)/share/doc/clusterd
# Editors read the schema here: packages compress or omit the files of docdir.
pkgdatadir	?= $(prefix)/share/clusterd
completionsdir	?= $(prefix)/share/bash-completion/completions
# Our libdlm must stay out of the search path of ld.so(8).
pkglibdir	?= $(libdir)/clusterd
# mount(8) and umount(8) search for their helpers only here.
helperdir	?= /sbin
# pacemaker searches for resource agents only here.
ocfdir		?= /usr/lib/ocf/resource.d
# firewalld reads services from these two folders only.
firewalldir	?= $(if $(filter /usr,$(prefix)),/usr/lib,$(sysconfdir))/firewalld/services

INSTALL_MAN	:= $(wildcard man/*.[3578])
# The other files of conf/ are installed as examples.
INSTALL_CONF	:= $(filter-out %.mk %.pc %.service %.timer %.sysusers %.tmpfiles %.rules %.bash %.generator \
		   %.css %.needrestart %.schema.json %.sh %.spec %.xml,$(wildcard conf/*))
HELPERS		:= mount.gfs umount.gfs umount.fuse.gfs mount.fuse.gfs mount.clusterd fsck.gfs fsck.fuse.gfs
HELPERS		+= mount.fuseblk.gfs umount.fuseblk.gfs
# GFS2=yes: mount -t gfs2 is mount.gfs, too.
HELPERS		+= $(if $(filter yes,$(GFS2)),mount.gfs2)
# These links, too, unless gfs2-utils has its programs there.
OLD_NAMES	:= gfs2_grow=gfs tunegfs2=gfs mkfs.gfs2=mkfs.gfs fsck.gfs2=fsck.gfs
# fsck(8) takes the type gfs2 from libblkid, and succeeds if it finds no checker.
# So this link is made wherever gfs2-utils is absent, and in the folder where
# gfs2-utils would replace it.  The packages make it in their scripts.
OWN_SBIN	:= $(filter /sbin /usr/sbin $(helperdir),$(sbindir))
CHECKER		:= $(or $(OWN_SBIN),$(helperdir))/fsck.gfs2
CHECKER_TARGET	:= $(if $(OWN_SBIN),,$(sbindir)/)fsck.gfs

# $(call here,FILE,TO): installs FILE with this installation's paths
# substituted.
here = sed -e 's|/usr/sbin/|$(sbindir)/|g; s|/usr/bin/clustershell|$(bindir)/clustershell|g' \
	-e 's|/usr/share/clusterd/|$(pkgdatadir)/|g' \
	-e 's|@prefix@|$(prefix)|g; s|@libdir@|$(libdir)|g' \
	-e 's|@includedir@|$(includedir)|g; s|@VERSION@|$(VERSION)|g' \
	$(1) >$(DESTDIR)$(2) && chmod 644 $(DESTDIR)$(2)

.PHONY: install uninstall product
product: $(INSTALL_SBIN) $(INSTALL_BIN) $(INSTALL_LIB)

install: product
	$(INSTALL) -d $(addprefix $(DESTDIR),$(sbindir) $(bindir) $(libdir)/pkgconfig \
	    $(includedir) $(unitdir) $(sysusersdir) $(tmpfilesdir) $(udevdir) $(docdir) $(completionsdir) \
	    $(generatordir) $(firewalldir) $(pkgdatadir) $(pkglibdir) $(ocfdir)/clusterd $(sysconfdir)/cluster \
	    $(sysconfdir)/needrestart/conf.d $(addprefix $(mandir)/man,3 5 7 8))
	$(INSTALL) -m 755 $(INSTALL_SBIN) $(DESTDIR)$(sbindir)
	$(INSTALL) -m 755 $(INSTALL_BIN) $(DESTDIR)$(bindir)
	$(INSTALL) -m 644 $(filter %.so.0,$(INSTALL_LIB)) $(DESTDIR)$(libdir)
	ln -sf fsck.gfs $(DESTDIR)$(sbindir)/fsck.fuse.gfs
	ln -sf libclusterd.so.0 $(DESTDIR)$(libdir)/libclusterd.so
	$(INSTALL) -m 644 $(filter %.so.3,$(INSTALL_LIB)) $(DESTDIR)$(pkglibdir)
	$(INSTALL) -m 755 $(filter %/clusterd-libdlm,$(INSTALL_LIB)) $(DESTDIR)$(pkglibdir)
	ln -sfr $(DESTDIR)$(pkglibdir)/clusterd-libdlm $(DESTDIR)$(sbindir)/clusterd-libdlm
	$(INSTALL) -m 644 $(INSTALL_HDR) $(DESTDIR)$(includedir)
	$(INSTALL) -m 644 README.md ARCHITECTURE.md CHANGES.md $(DESTDIR)$(docdir)
	$(foreach f,$(INSTALL_CONF),$(call here,$f,$(docdir)/$(notdir $f)) &&) :
	$(INSTALL) -m 644 conf/cluster.schema.json $(DESTDIR)$(pkgdatadir)
	$(INSTALL) -m 644 $(wildcard conf/*.xml) $(DESTDIR)$(firewalldir)
	for p in $(INSTALL_MAN); do \
	    $(INSTALL) -m 644 $$p $(DESTDIR)$(mandir)/man$${p##*.} || exit 1; done
	for p in mount.fuse.gfs umount.fuse.gfs mount.fuseblk.gfs umount.fuseblk.gfs umount.gfs; do \
	    ln -sf mount.gfs.8 $(DESTDIR)$(mandir)/man8/$$p.8 || exit 1; done
	ln -sf fsck.gfs.8 $(DESTDIR)$(mandir)/man8/fsck.fuse.gfs.8
	ln -sf ../man7/clusterd-pacemaker.7 $(DESTDIR)$(mandir)/man8/fence_pacemaker.8
	ln -sf clusterd-pacemaker.7 $(DESTDIR)$(mandir)/man7/ocf_clusterd_Volume.7
	$(call here,conf/clusterd.pc,$(libdir)/pkgconfig/clusterd.pc)
	$(foreach u,$(notdir $(wildcard conf/*.service conf/*.timer)),$(call here,conf/$u,$(unitdir)/$u) &&) :
	$(call here,conf/clusterd.generator,$(generatordir)/clusterd-generator)
	chmod 755 $(DESTDIR)$(generatordir)/clusterd-generator
	$(call here,conf/ocf-volume.sh,$(ocfdir)/clusterd/Volume)
	chmod 755 $(DESTDIR)$(ocfdir)/clusterd/Volume
	$(INSTALL) -m 644 conf/clusterd.sysusers $(DESTDIR)$(sysusersdir)/clusterd.conf
	$(INSTALL) -m 644 conf/clusterd.tmpfiles $(DESTDIR)$(tmpfilesdir)/clusterd.conf
	$(INSTALL) -m 644 conf/clusterd.needrestart $(DESTDIR)$(sysconfdir)/needrestart/conf.d/clusterd.conf
	$(INSTALL) -m 644 conf/clustershell.bash $(DESTDIR)$(completionsdir)/clustershell
	$(INSTALL) -m 644 conf/clusterd-dlm.rules $(DESTDIR)$(udevdir)/51-clusterd-dlm.rules
ifeq ($(GFS2),yes)
	ln -sf mount.gfs $(DESTDIR)$(sbindir)/mount.gfs2
	for p in $(OLD_NAMES); do [ -e $(DESTDIR)$(sbindir)/$${p%=*} ] || \
	    ln -sf $${p#*=} $(DESTDIR)$(sbindir)/$${p%=*} || exit 1; done
endif
ifeq ($(OWN_SBIN),)
	$(INSTALL) -d $(DESTDIR)$(helperdir)
	for p in $(HELPERS); do \
	    ln -sf $(sbindir)/$$p $(DESTDIR)$(helperdir)/$$p || exit 1; done
endif
	for p in $(CHECKER) /sbin/fsck.gfs2 /usr/sbin/fsck.gfs2; do \
	    [ ! -e $(DESTDIR)$$p ] || exit 0; done; \
	    ln -sf $(CHECKER_TARGET) $(DESTDIR)$(CHECKER)
	[ -n "$(DESTDIR)" ] || ldconfig

# The same files, found by installing them elsewhere; their folders stay.  Empty files
# replace the programs and libraries there, so nothing has to be built.
BUILT := INSTALL_SBIN INSTALL_BIN INSTALL_LIB
# These may be installed although their headers are missing now.
OPTIONAL_SBIN := clusterd-corosync $(addprefix clusterd-provider-,corosync heartbeat tipc)
uninstall:
	[ -n "$(DESTDIR)" ] || $(sbindir)/mount.clusterd -u || :
	e=$$(mktemp -d) && trap 'rm -rf "$$e"' EXIT && t=$$e/root && \
	    (cd $$e && touch $(notdir $(foreach v,$(BUILT),$($v)))) && \
	    $(MAKE) -s install DESTDIR=$$t \
	    $(foreach v,$(BUILT),$v="$(addprefix $$e/,$(notdir $($v)))") \
	    GFS2=$$([ ! -h $(DESTDIR)$(sbindir)/mount.gfs2 ] || echo yes) && \
	    for p in $(OLD_NAMES); do \
	        [ $(DESTDIR)$(sbindir)/$${p%=*} -ef $(DESTDIR)$(sbindir)/$${p#*=} ] || \
	        rm -f $$t$(sbindir)/$${p%=*}; done && \
	    { [ "$$(readlink $(DESTDIR)$(CHECKER))" = $(CHECKER_TARGET) ] || \
	        rm -f $$t$(CHECKER); } && \
	    (cd $$t && find . ! -type d) | sed 's/^\.//' | \
	    while read -r f; do rm -f "$(DESTDIR)$$f"; done
	for p in $(OPTIONAL_SBIN); do rm -f "$(DESTDIR)$(sbindir)/$$p"; done
	rm -rf "$(DESTDIR)$(docdir)"
	[ -n "$(DESTDIR)" ] || ldconfig

.PHONY: check-systems
check-systems:
	@sh regress/systems/run.sh $(O) $(SYSTEMS)
