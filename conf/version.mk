# The version of a build: the release, the number of commits, which makes the packages of
# later commits newer, and a hash of the sources.  The tarball of make dist has the number
# in .version; elsewhere it is 0 without git.  A packager may give BUILD_VERSION instead.
ifndef BUILD_VERSION
BUILD_VERSION := $(VERSION)+$(shell cat .version 2>/dev/null || { test -e .git && \
	git -c safe.directory='*' rev-list --count HEAD 2>/dev/null; } || echo 0).$(shell \
	find GNUmakefile clusterd conf debian fence libgfs man shell -type f ! -name '.*' ! -name '*~' \
	    2>/dev/null | LC_ALL=C sort | xargs -d '\n' cksum | sha256sum | cut -c1-7)
endif

.PHONY: print-version
print-version:
	@echo '$(BUILD_VERSION)'

# Only the product is linked again for another version.  The programs of regress/ have
# the usual object of this source, which names only the release.
SRCS	+= clusterd/base/build_version.c
$(O)/build_version.o: clusterd/base/build_version.c GNUmakefile
	$(call compile)

VERSIONED := $(addprefix $(O)/,build_version.o sbin/fence_pacemaker sbin/clusterd-setup \
    sbin/clusterd-guest)
$(VERSIONED): VERSION := $(BUILD_VERSION)
$(VERSIONED): $(O)/version

ifneq ($(file <$(O)/version),$(BUILD_VERSION))
.PHONY: $(O)/version
endif
$(O)/version:
	@mkdir -p $(@D)
	@echo '$(BUILD_VERSION)' >$@
