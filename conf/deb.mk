# Builds the Debian packages, $(O)/deb/*.deb.  The Debian tools leave files
# beside the sources, so they work on a copy, but reuse the build.
# The copy's debian/changelog gets the version of conf/version.mk.
# The packages of debug symbols go to $(O)/deb/debug.
DEB := $(O)/deb
DEB_TREE := $(DEB)/clusterd-$(VERSION)

# The optional programs that this machine cannot build.
DEB_PROFILES = $(if $(filter %/clusterd-corosync,$(INSTALL_SBIN)),,pkg.clusterd.nogateway) \
    $(if $(filter %/clusterd-provider-corosync,$(INSTALL_SBIN)),,pkg.clusterd.noprovider)

.PHONY: deb
deb: $(DEB)/made
	@ls $(DEB)/*.deb

$(DEB)/made: $(INSTALL_SBIN) $(INSTALL_BIN) $(INSTALL_LIB) $(INSTALL_HDR) README.md CHANGES.md \
    ARCHITECTURE.md \
    $(wildcard man/*.[3578] conf/* debian/* debian/*/*)
	@command -v dh >/dev/null || { echo "make deb needs the package debhelper" >&2; exit 1; }
	rm -rf $(DEB) && mkdir -p $(DEB_TREE)
	tar -c --exclude-vcs --exclude='./build*' . | tar -x -C $(DEB_TREE)
	{ printf 'clusterd ($(BUILD_VERSION)) unstable; urgency=medium\n\n'; \
	    printf '  * CHANGES.md has the release notes.\n\n -- %s  %s\n' \
	    "$$(sed -n 's/^Maintainer: //p' debian/control)" "$$(date -R -r CHANGES.md)"; \
	    } >$(DEB_TREE)/debian/changelog
	cd $(DEB_TREE) && env -u MAKEFLAGS -u MFLAGS O=$(abspath $(O)) BUILD_VERSION=$(BUILD_VERSION) \
	    DEB_BUILD_PROFILES="$(strip $(DEB_PROFILES)) $$DEB_BUILD_PROFILES" \
	    dpkg-buildpackage -b -us -uc
	mkdir $(DEB)/debug
	find $(DEB) -maxdepth 1 -name '*-dbgsym_*' -exec mv -t $(DEB)/debug {} +
	sed -i '/-dbgsym_/d' $(DEB)/*.changes
	rm -rf $(DEB_TREE)
	touch $@
