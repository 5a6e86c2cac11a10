# RPM packages of the product and its sources, $(O)/rpm/*.rpm, from conf/clusterd.spec.
# rpmbuild compiles a copy of the tree with the distribution's flags.
RPM_TOP := $(abspath $(O))/rpm/top
RPM_NAME := clusterd-$(BUILD_VERSION)

# Where rpm does not manage the system, its database cannot satisfy BuildRequires.
.PHONY: rpm
rpm:
	rm -rf $(O)/rpm && mkdir -p $(RPM_TOP)/SOURCES
	tar -czf $(RPM_TOP)/SOURCES/$(RPM_NAME).tar.gz --transform='s,^,$(RPM_NAME)/,S' \
	    $(filter-out build build-% $(O),$(wildcard * .version))
	sed 's/^Version:.*/Version:\t$(BUILD_VERSION)/' conf/clusterd.spec >$(RPM_TOP)/clusterd.spec
	env -u MAKEFLAGS -u MFLAGS -u O rpmbuild -ba --define '_topdir $(RPM_TOP)' \
	    $(if $(filter %/clusterd-corosync,$(INSTALL_SBIN)),,--without gateway) \
	    $(if $(filter %/clusterd-provider-corosync,$(INSTALL_SBIN)),,--without provider) \
	    $$(rpm -q rpm >/dev/null 2>&1 || echo --nodeps) $(RPM_TOP)/clusterd.spec
	mv $(RPM_TOP)/RPMS/*/*.rpm $(O)/rpm
	mv $(RPM_TOP)/SRPMS $(O)/rpm/source
	rm -rf $(RPM_TOP)
	@ls $(O)/rpm/*.rpm
