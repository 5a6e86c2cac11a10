# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The parts of `make check-release`, for release.sh: part NAME COMMAND...
# A part passes if its command succeeds, and prints no failed or skipped case.

make_parallel() {
	make -j"$(nproc)" "$@"
}

# This includes check-scsi, check-kernel, check-pacemaker and check-providers.
check_all_cases() {
	sh regress/deps.sh rest scsi kernels providers &&
	    SCSI=yes KERNEL=yes PACEMAKER=all PROVIDERS=yes make check-full
}

# Only the overlay of the recipes has an NFS server.
check_nfs_names() {
	sh regress/deps.sh test && make_parallel all || return
	regress/recipes/with-tools sh -c 'sh regress/deps.sh recipes &&
	    kyua debug -k build/regress/Kyuafile net/fs/names_test:guests'
}

# print_sources PART: a pattern for the files that the part runs.  If regress/outdated.py
# prints one of them, the part runs again; "full" then repeats only the affected cases.
print_sources() {
	case $1 in
	kernel-*) echo '^regress/interop/kernels\.' ;;
	system-*) echo '^regress/systems/' ;;
	recipe-*) echo "^regress/(recipes/(${1#recipe-}\\.sh|with-tools|recipes\\.mk)|systems/recipes\\.sh)" ;;
	nfs-names) echo '^regress/(net/fs/names_test|recipes/with-tools)' ;;
	stock) echo '^regress/(stock/|recipes/recipes\.mk)' ;;
	sim-*) echo '^regress/simulator/' ;;
	gfs-soak) echo '^regress/gfs/(soak|gfs\.mk)' ;;
	fuzz) echo '^regress/fuzz/' ;;
	soak*) echo '^regress/(lab|interop)/' ;;
	*) echo . ;;
	esac
}

# The worlds of "-W any" are slow.  The default fence has failed once in thousands of
# seeds, and gets 6,000 of them.
count_seeds() {
	case $1 in
	sim-soak | sim-soak-any | sim-soak-rings | sim-soak-small) echo 250 ;;
	sim-soak-storage) echo 5000 ;;
	*) echo 500 ;;
	esac
}

kernels=$(sh regress/interop/kernels.sh -l) &&
    systems=$(sh regress/systems/run.sh -l) &&
    recipes=$(sh regress/systems/recipes.sh -l) &&
    simulations=$(grep -o '^sim-soak[a-z0-9-]*' regress/simulator/sim.mk) || exit 1

part check make check
part lint make_parallel lint
part full check_all_cases
# The part "full" runs the same cases on the host's kernel.
for each in $kernels; do
	[ "$each" = host ] || part "kernel-$each" make_parallel check-kernels KERNELS="$each"
done
for each in $systems; do
	[ "$each" = recipes ] || part "system-$each" make check-systems SYSTEMS="$each"
done
for each in $recipes; do
	part "recipe-$each" make check-recipes RECIPES="$each"
done
part nfs-names check_nfs_names
part stock make check-stock
for each in $simulations; do
	part "$each" make_parallel "$each" FIRST="$TEST_SEED" SEEDS="$(count_seeds "$each")"
done
part gfs-soak make_parallel gfs-soak FIRST="$TEST_SEED" SEEDS=100
part fuzz make_parallel fuzz
part soak make_parallel soak SEED="$TEST_SEED"
part soak-admin make_parallel soak-admin MINUTES=60 SEED="$TEST_SEED"
for each in agent disk reservation scsi watchdog; do
	part "soak-fence-$each" make_parallel deps-scsi soak-fence DRIVER="$each" CUTS=10 \
	    SEED="$TEST_SEED"
done
