# A non-recursive build: this file includes each folder's .mk.
#
# Common targets:
#   make demo            three nodes share a volume and survive a node failure
#   make deps            install the packages needed to build and run
#   make                 build everything whose libraries are installed
#   make check           build, run the quick tests (5 minutes on two cores)
#   make check-fast      unit and configuration tests, and a few simulator seeds
#   make check-full      the tests of CI, all planted bugs, and the long runs
#   make install         install; honours DESTDIR, prefix and the like
#   make deb             Debian packages, in build/deb
#   make rpm             RPM packages, in build/rpm
#   make clean           remove every build directory
#
# Building:
#   make product         build only the programs and libraries that get installed
#   make uninstall       remove; use the same variables
#   make html            the manuals with links, in build/html
#   make dist            source archive, build/clusterd-VERSION.tar.gz (needs git)
#   make print-version   the version of this build
#   make help            the common targets
#   make help-all        this list
#
# Sources:
#   make lint            tree rules, purity, sizes, manuals, formatting
#   make format-check    check every .c file with clang-format
#   make format          rewrite every .c file with clang-format
#   make conf-golden     regenerate the golden files of configuration errors
#   make conf-schema     regenerate the JSON Schema of cluster.yaml
#   make fuzz-seeds      regenerate the seeds of the fuzzers
#   make health-manual   regenerate clusterd-health(7)
#
# Further tests:
#   make check-rest      the tests that CI runs after make check
#   make check-release   all that a release must pass; continues after an interruption
#   make check-san       the demo, volume tools and decoders with AddressSanitizer and UBSan
#   make check-repeat    repeat cases beside busy processors (CASES=quick TIMES=100)
#   make check-pacemaker pacemaker, dlm_controld and sbd, on corosync and on clusterd
#   make check-providers membership providers, with corosync, heartbeat and TIPC
#   make check-scsi      SCSI reservation fencing, in a guest
#   make check-kernel    the kernel's gfs2 on clusterd-kdlm, in guests (slow)
#   make check-kernels   file operations on Linux 6.1, 6.12, host (KERNELS="6.1 host")
#   make check-systems   Debian 13, EL 9, flags, other CPUs (SYSTEMS="debian13 machines")
#   make check-recipes   iSCSI, libvirt, Samba, NFS and containers (RECIPES="nfs")
#   make check-stock     README's path on booted Debian 13 machines (STEPS="reboot")
#   make deps-scsi       install the packages for check-scsi and soak-fence DRIVER=scsi
#   make mutants         check that the tests catch every planted bug
#   make mutants-mounted ... and those that need real mounts, as root
#   make model           check the protocol models and their planted bugs with spin
#   make fuzz            each decoder under libFuzzer (FUZZ_SECONDS=60)
#
# Simulation:
#   make sim-soak        the simulator over many random seeds (SEEDS=10000)
#   make sim-soak-any    ... with any configuration and two versions (SEEDS=100000)
#   make sim-soak-pairs  ... with two nodes: quorum disk or two_node (SEEDS=3000)
#   make sim-soak-admin  ... with edits, reloads and restarts (SEEDS=20000)
#   make sim-soak-early  ... with fences that take seconds (SEEDS=30000)
#   make sim-soak-provider ... with a membership provider (SEEDS=20000)
#   make sim-soak-rings  ... with the gateway for corosync's clients (SEEDS=10000)
#   make sim-soak-storage ... with storage fences and restarts (SEEDS=5000)
#   make sim-soak-sick   ... with one node whose network is bad (SEEDS=5000)
#   make sim-soak-shutdown ... with a joint shutdown of all nodes (SEEDS=5000)
#   make sim-soak-stagger ... with ports that return one by one (SEEDS=2000)
#   make sim-soak-joins  ... with interrupted joins and reinstalled nodes (SEEDS=5000)
#   make sim-soak-64     ... with 17 to 64 nodes, a few runs each (slow)
#   make sim-soak-small  ... with a core that is built with tiny limits
#   make sim-soak-locks  ... with deadlocks and orphans (SEEDS=20000)
#   make sim-detect      failure detection times with 2 to 64 nodes
#   make gfs-soak        the simulated file system over many seeds (SEEDS=1000)
#
# Soak tests:
#   make soak            three nodes under load, with overlapping faults (MINUTES=10)
#   make soak-fence      ... with link cuts (CUTS=50 DRIVER=agent|disk|scsi|watchdog)
#   make soak-admin      random administration on nodes with systemd (MINUTES=10)
#
# Transcripts:
#   make transcript      reconfigure a cluster while all nodes write
#   make transcript-vm   qemu guests go on while a lost node waits for its fence
#   make transcript-pacemaker pacemaker moves a service and its volume, without corosync
#   make transcript-lvm  lvmlockd shares a volume group between guests without a dlm module
#
# Benchmarks:
#   make bench-pacemaker pacemaker's failover and libcpg, compared with corosync
#   make bench-cluster   compare with corosync (NODES="2 3 5 8")
#   make bench-fence     time to fence a lost node, compared with the bare tools
#   make bench-kernel    the kernel's gfs2 on clusterd and on corosync (slow)
#   make bench-fs        compare with other file systems and the raw device
#   make bench-programs  requests and processor time of nginx, databases and tools, beside ext4
#   make bench-vm        direct I/O, qcow2 and pgbench beside ext4, on a real disk
#   make bench-san       round trips on a slow array of up to 50 TB, beside ext4 and XFS
#   make bench-two       round trips of two active nodes, beside the kernel's gfs2 and ocfs2
#   make bench-volume    mkfs.gfs, fsck.gfs and gfs scrub, compared with gfs2-utils
#   make bench-locks     fcntl(2) locks on a volume that two nodes use
#   make bench-dlm       the lock manager, compared with a release and the kernel's dlm
#   make bench-reload    latency of administrative commands with 16 nodes
#   make bench-stops     pauses of the engine under extreme client loads
#   make bench-capture   the cost of capturing cluster traffic
#
# Variables: SAN=address,undefined  COV=1  CC=clang-22  V=1  O=directory  WERROR=1
# CC, AR, CPPFLAGS, CFLAGS, LDFLAGS and SOURCE_DATE_EPOCH have their usual meaning.

VERSION	:= 0.7.0
O	?= build$(if $(SAN),-san)$(if $(COV),-cov)

prefix		?= /usr/local
exec_prefix	?= $(prefix)
sbindir		?= $(exec_prefix)/sbin
bindir		?= $(exec_prefix)/bin
libdir		?= $(exec_prefix)/lib
includedir	?= $(prefix)/include
sysconfdir	?= /etc
localstatedir	?= /var
runstatedir	?= /run
mandir		?= $(prefix)/share/man
INSTALL		?= install
PKG_CONFIG	?= pkg-config

CFLAGS	?= -O2 -g

# A goal installs its own tools: these are its sets of regress/deps.sh.  That is done
# while this file is read, since the rest of the file depends on what is installed.
wants	= $(if $(filter $(2),$(MAKECMDGOALS)),$(1))
NEEDS	:= $(call wants,run,deps check-recipes) \
	   $(call wants,build,sim-%) \
	   $(call wants,demo,demo transcript) \
	   $(if $(filter 1,$(KEEP)),$(call wants,keep,demo)) \
	   $(call wants,kyua,mutants) \
	   $(call wants,test,check-fast mutants-mounted gfs-soak) \
	   $(call wants,check,check) \
	   $(call wants,rest,%-pacemaker check-full check-rest check-san check-repeat check-kernel soak% transcript-lvm bench-fence bench-kernel) \
	   $(call wants,bench,$(filter-out bench-vm bench-san bench-two bench-programs,$(filter bench-%,$(MAKECMDGOALS)))) \
	   $(call wants,providers,check-providers) \
	   $(call wants,vm,bench-vm) \
	   $(call wants,array,bench-san) \
	   $(call wants,two,bench-two) \
	   $(call wants,programs,bench-programs) \
	   $(call wants,qemu,transcript-vm) \
	   $(call wants,scsi,deps-scsi check-scsi) \
	   $(call wants,kernels,check-kernels check-scsi check-full) \
	   $(call wants,systems,check-systems) \
	   $(call wants,stock,check-stock) \
	   $(call wants,format,format format-check) \
	   $(filter lint fuzz model deb rpm html,$(MAKECMDGOALS))
DEPS	= CC='$(CC)' CPPFLAGS='$(subst ','\'',$(CPPFLAGS))' CFLAGS='$(subst ','\'',$(CFLAGS))' \
	  PKG_CONFIG='$(PKG_CONFIG)' sh regress/deps.sh
DRY_RUN	:= $(strip $(foreach f,n q,$(findstring $f,$(firstword -$(MAKEFLAGS)))))
ifneq ($(if $(DRY_RUN),,$(strip $(NEEDS))),)
ifneq ($(shell $(DEPS) $(NEEDS) >&2 && echo ok),ok)
$(error a required package is missing)
endif
endif
# The linker flags of the libraries that are not installed.
MISSING	:= $(shell $(DEPS) -l)
# The PATH of a user lacks mkfs.gfs2, and so may that of su(1).
export PATH := $(PATH):/usr/sbin:/sbin

# Warnings are errors in our own checks only: a newer compiler must not stop a user.
WERROR	?= $(call wants,1,check check-% lint mutants)
ifneq ($(WERROR),)
export WERROR
endif
WARN	:= -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
	   -Wmissing-declarations -Wpointer-arith -Wcast-qual -Wwrite-strings \
	   -Wundef -Wvla -Wformat=2 -Wno-unused-parameter $(if $(WERROR),-Werror)
PREDEFINED := $(shell $(CC) $(CPPFLAGS) $(CFLAGS) -dM -E - </dev/null 2>/dev/null | \
	   grep -owE '__LP64__|__OPTIMIZE__|_FORTIFY_SOURCE|(__GNUC__|__clang_major__) [0-9]+' | \
	   tr ' ' =)
# clang also defines __GNUC__.
CLANG_MAJOR := $(patsubst __clang_major__=%,%,$(filter __clang_major__=%,$(PREDEFINED)))
GCC_MAJOR := $(if $(CLANG_MAJOR),,$(patsubst __GNUC__=%,%,$(filter __GNUC__=%,$(PREDEFINED))))
OLD_COMPILER := $(shell [ $(or $(GCC_MAJOR),16) -ge 16 ] || echo GCC $(GCC_MAJOR); \
	   [ $(or $(CLANG_MAJOR),22) -ge 22 ] || echo clang $(CLANG_MAJOR))
REFUSE_COMPILER = $(if $(OLD_COMPILER),$(error $(CC) is $(OLD_COMPILER), but clusterd needs at \
	   least GCC 16 or clang 22: install one of them, and name it with CC=))
# Our level of fortification is for optimised builds in which neither the flags nor
# the compiler have chosen one.
FORTIFY	:= $(if $(SAN)$(COV)$(findstring _FORTIFY_SOURCE,$(PREDEFINED) $(CPPFLAGS) $(CFLAGS)),,\
	   $(if $(filter __OPTIMIZE__,$(PREDEFINED)),-D_FORTIFY_SOURCE=2))
# Without the last flag, GCC leaves stack bytes in the padding of an initialised struct, and
# in a union beyond its initialised member.  clang zeroes both.
HARDEN	:= -fstack-protector-strong -fno-common -fno-strict-aliasing $(FORTIFY) \
	   $(if $(GCC_MAJOR),-fzero-init-padding-bits=all)
# A reproducible build does not record its folder.  rpmbuild needs the folder for its
# debug packages, and replaces it itself.
ifneq ($(if $(RPM_BUILD_DIR),,$(SOURCE_DATE_EPOCH)),)
export PWD := $(CURDIR)
NO_FOLDER := -ffile-prefix-map=$(subst $() ,\ ,$(CURDIR))=.
endif

BSD_CFLAGS := $(shell $(PKG_CONFIG) --cflags libbsd-overlay 2>/dev/null)
# SUSE has seccomp.h in a folder of its own.
SECCOMP_CFLAGS := $(shell $(PKG_CONFIG) --cflags libseccomp 2>/dev/null)
ALL_CPPFLAGS = -D_GNU_SOURCE -I. -Iclusterd $(BSD_CFLAGS) $(SECCOMP_CFLAGS) \
	     $(if $(filter __LP64__,$(PREDEFINED)),,-D_FILE_OFFSET_BITS=64) \
	     -DVERSION='"$(VERSION)"' $(CPPFLAGS)
# -fPIC follows CFLAGS, which may have -fPIE: the shared libraries use the same objects.
ALL_CFLAGS = -std=c23 $(WARN) $(HARDEN) $(NO_FOLDER) $(CFLAGS) -fPIC \
	     $(if $(SAN),-fsanitize=$(SAN) -fno-sanitize-recover=all -fno-omit-frame-pointer) \
	     $(if $(COV),--coverage -O0)
ALL_LDFLAGS = $(LDFLAGS) -Wl,-z,relro,-z,now $(if $(SAN),-fsanitize=$(SAN)) \
	     $(if $(COV),--coverage)

# The built-in rules would be tried for each dependency file, in every run.
MAKEFLAGS += -r

Q	:= $(if $(V),,@)
say	= $(if $(V),,@printf '%-5s %s\n' '$(1)' '$(2)';)

PROGS	:=
LIBS	:=
TESTS	:=
SRCS	:=
SKIPPED	:=
INSTALL_SBIN :=
INSTALL_BIN :=
INSTALL_LIB :=
INSTALL_HDR :=

# $(call sources,FOLDERS,EXCEPT) is the .c files of FOLDERS, without the names EXCEPT.
sources = $(filter-out $(addprefix %/,$(2)),$(sort $(wildcard $(addsuffix /*.c,$(1)))))

# The object with the version of the program $(1); see conf/version.mk.
version_object = $(O)/$(if $(filter regress/%,$(1)),clusterd/base/)build_version.o

# $(call prog,NAME,SOURCES,LIBRARIES) adds a program built from SOURCES.
define prog_
PROGS += $(O)/$(1)
SKIPPED += $(if $(filter $(MISSING),$(3)),$(O)/$(1))
LINK_$(1) := $(patsubst %.c,$(O)/%.o,$(2)) $(call version_object,$(1)) $(3) -lbsd
SRCS += $(2)
$(O)/$(1): $(patsubst %.c,$(O)/%.o,$(2)) $(call version_object,$(1)) $(filter %.a %.so %.so.0,$(3))
	$$(call say,LD,$$@)
	@mkdir -p $$(@D)
	$$(Q)$$(CC) $$(ALL_CFLAGS) -pie $$(ALL_LDFLAGS) -o $$@ $$(filter %.o,$$^) $(filter %.a %.so %.so.0,$(3)) $(filter -%,$(3)) -lbsd
endef
prog = $(eval $(call prog_,$(strip $(1)),$(2),$(3)))

# $(call archive,NAME,SOURCES) adds a static library.
define archive_
LIBS += $(O)/$(1)
SRCS += $(2)
$(O)/$(1): $(patsubst %.c,$(O)/%.o,$(2))
	$$(call say,AR,$$@)
	@mkdir -p $$(@D)
	$$(Q)rm -f $$@ && $$(AR) rcsD $$@ $$^
endef
archive = $(eval $(call archive_,$(strip $(1)),$(2)))

# clang leaves the symbols of its sanitizers to the program.
NO_UNDEFINED = $(if $(WERROR),$(if $(SAN),,-z defs))

# $(call shlib,NAME,SOURCES,LIBRARIES,MAP) adds a shared library; the last
# component of NAME is its soname.
define shlib_
LIBS += $(O)/$(1)
SRCS += $(2)
$(O)/$(1): $(patsubst %.c,$(O)/%.o,$(2)) $(4) $(filter %.a %.so.0,$(3))
	$$(call say,LD,$$@)
	@mkdir -p $$(@D)
	$$(Q)$$(CC) $$(ALL_CFLAGS) $$(ALL_LDFLAGS) -shared $$(NO_UNDEFINED) -Wl,-soname,$(notdir $(1)) -Wl,--version-script,$(4) -o $$@ $$(filter %.o,$$^) $(3) -lbsd
endef
shlib = $(eval $(call shlib_,$(strip $(1)),$(2),$(3),$(strip $(4))))

# $(call test,NAME,SOURCES,LIBRARIES) adds an ATF test program.
define test_
TESTS += $(O)/$(1)
$(call prog_,$(1),$(2),$(3) -latf-c)
endef
test = $(eval $(call test_,$(strip $(1)),$(2),$(3)))

# $(call shtest,NAME) adds the ATF shell test NAME.sh; @SRC@ and @O@ in it
# become the source tree and the build folder.
define shtest_
TESTS += $(O)/$(1)
PROGS += $(O)/$(1)
$(O)/$(1): $(1).sh
	$$(call say,SH,$$@)
	@mkdir -p $$(@D)
	$$(Q)sed -e 's|@SRC@|$(CURDIR)|g' -e 's|@O@|$(abspath $(O))|g' $$< >$$@ && chmod +x $$@
endef
shtest = $(eval $(call shtest_,$(strip $(1))))

.PHONY: check-release check-repeat check-san help-all
.PHONY: all check check-fast check-full check-rest demo transcript deps dist lint format format-check clean help \
	sim-soak sim-soak-admin sim-soak-any sim-soak-pairs sim-soak-64 sim-soak-small \
	sim-soak-provider \
	sim-soak-early sim-detect mutants mutants-mounted
.DEFAULT_GOAL := all

include clusterd/clusterd.mk
include libgfs/libgfs.mk
include fence/fence.mk
include shell/shell.mk
include regress/regress.mk
include conf/version.mk
include conf/install.mk

# Without ATF, "all" leaves out the tests in C.  Without a library of the product, it
# builds the programs that do not need that library, and fails with one message;
# "product" fails before it compiles anything.
ifeq ($(filter-out -latf-c,$(MISSING)),)
all: $(filter-out $(if $(MISSING),$(O)/regress/%),$(LIBS)) $(filter-out $(SKIPPED),$(PROGS))
else
SKIPPED	+= $(if $(filter -lc -lbsd -levent -lsodium,$(MISSING)),%) %.fuse.gfs %.fuseblk.gfs
all: $(filter-out $(SKIPPED),$(INSTALL_SBIN) $(INSTALL_BIN) $(INSTALL_LIB))
	@$(DEPS) -n build
REFUSE	= $(if $(call wants,1,product install),$(shell $(DEPS) -n build)$(error a library is missing))
endif

# $(call compile,FLAGS) keeps the warnings of an object beside it.  A check after a plain
# make compiles only those objects again, with -Werror.
define compile
$(REFUSE_COMPILER)$(REFUSE)$(call say,CC,$@)
@mkdir -p $(@D)
$(Q)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(1) $(CFLAGS_$(subst /,_,$*)) -MMD -MP -c -o $@ $< \
    2>$@.warn; s=$$?; if [ -s $@.warn ]; then cat $@.warn >&2; else rm -f $@.warn; fi; exit $$s
endef
.PHONY: warned
$(if $(WERROR),$(basename $(shell find $(O) -name '*.o.warn' 2>/dev/null))): warned

$(O)/%.o: %.c GNUmakefile
	$(call compile)

# The version after this one, for tests of mixed clusters (clusterd/core/common/version.h).
# objcopy(1) cannot rename the symbols of objects for LTO.
# Most sources preprocess to the same text in both versions, and are compiled once.
text_sum = $(shell $(CC) $(ALL_CPPFLAGS) $(1) $(ALL_CFLAGS) -E $< | sha256sum | cut -c -64)
same_in_next = $(if $(DRY_RUN)$(findstring -flto,$(CC) $(ALL_CFLAGS)),,$(filter \
    $(call text_sum,),$(call text_sum,-DWIRE_NEXT)))
$(O)/regress/next/%.o: %.c $(O)/%.o GNUmakefile
	$(if $(same_in_next),@mkdir -p $(@D) && cp $(O)/$*.o $@,\
	    $(call compile,-DWIRE_NEXT -fno-lto))

-include $(patsubst %.c,$(O)/regress/next/%.d,$(NEXT_SRCS))
-include $(patsubst %.c,$(O)/%.d,$(sort $(SRCS)))

help:
	@sed -n '/^# Common targets/,/^#$$/s/^# \?//p' GNUmakefile
	@echo 'make help-all lists all targets by group, and the variables.'

help-all:
	@sed -n '/^# Common targets/,/^$$/s/^# \?//p' GNUmakefile

# See NEEDS.
deps:
	@:

# The build uses all processors, unless -j says how many.
PARALLEL = --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc))
SAN_TESTS = rig/net/fsload gfs/mounted/guarded \
    $(sort $(shell sed -n 's/:.*//; /^[a-z]/p' regress/sanitized))
# $(call timed,NAME) COMMAND adds a step to the table that check.sh prints.
timed	= $(if $(DRY_RUN),,sh regress/timed.sh $(O)/times '$(1)')
check check-fast:
	@+$(call timed,build for check) $(MAKE) $(PARALLEL) product \
	    $(CHECK_HELPERS) $$(sh regress/targets.sh -p check | sed 's|^|$(O)/regress/|')
	@sh regress/check.sh $(O) $(@:check-%=%)

# check.sh runs this build while the heavy cases wait.
BUILD_SAN = $(MAKE) --no-print-directory -j$$(nproc) O=$(O)/san SAN=address,undefined WERROR= \
    CFLAGS='-O0 -g1' product $(addprefix $(O)/san/regress/,$(SAN_TESTS))
check-full check-rest check-san:
	@+$(call timed,build of the rest) $(MAKE) $(PARALLEL) all $(O)/regress/mutants/objects
	@sh regress/check.sh $(O) $(@:check-%=%) $(BUILD_SAN)

check-release:
	@sh regress/release.sh $(O) '$(PARTS)'

check-repeat:
	@+$(MAKE) $(PARALLEL) all
	@sh regress/repeat.sh $(O) $(CASES)

transcript: all
	@sh regress/lab/transcript.sh $(O)

# On nodes that are kept, the user may run any program.
demo:
	@+$(MAKE) $(PARALLEL) $(addprefix $(O)/,bin/clustershell sbin/clusterd sbin/mount.gfs sbin/umount.fuse.gfs \
	    sbin/mkfs.gfs sbin/fsck.gfs) $(if $(filter 1,$(KEEP)),product)
	@sh regress/lab/demo.sh $(O)

lint: all
	@TIDY=all kyua test -k regress/Kyuafile --build-root=$(abspath $(O))/regress lint

format:
	clang-format -i $(sort $(SRCS))

format-check:
	clang-format --dry-run -Werror $(sort $(SRCS))

# The last commit, with the number of commits in .version; the same bytes each time.
DIST	= clusterd-$(VERSION)
dist:
	@test -e .git || { echo "make dist needs a git checkout" >&2; exit 1; }
	@git diff --quiet HEAD || echo "dist: changes that are not committed are left out" >&2
	@mkdir -p $(O)/dist
	$(Q)git rev-list --count HEAD >$(O)/dist/.version && chmod 644 $(O)/dist/.version
	$(Q)git -c tar.umask=022 archive --prefix=$(DIST)/ --add-file=$(O)/dist/.version \
	    -o $(O)/$(DIST).tar.gz HEAD
	@echo $(O)/$(DIST).tar.gz

clean:
	rm -rf build build-*
