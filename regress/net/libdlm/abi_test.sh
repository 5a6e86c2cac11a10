#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that our libdlm.so.3 and libdlm_lt.so.3 have the symbols, layouts,
# constants and prototypes of the distribution's.

SRC=@SRC@
O=@O@

interface() {
	objdump -p "$1" | grep SONAME
	nm -D --defined-only "$1" | awk '$3 !~ /^_/ { print $2, $3 }' | sort
}

atf_test_case symbols
symbols_head() { atf_set require.progs "cc nm objdump"; }
symbols_body() {
	for lib in libdlm.so.3 libdlm_lt.so.3; do
		theirs=$(cc -print-file-name=$lib)
		[ -e "$theirs" ] || atf_skip "the system has no $lib"
		interface "$theirs" >theirs
		interface $O/lib/$lib >ours
		atf_check grep -q '^T dlm_ls_lock$' ours
		atf_check diff -u theirs ours
	done
}

atf_test_case declarations
declarations_head() { atf_set require.progs "cc pkg-config"; }
declarations_body() {
	cc="cc -Werror -D_REENTRANT -include sys/types.h -I$SRC/clusterd"
	echo | $cc -include libdlm.h -E - >/dev/null 2>&1 ||
	    atf_skip "libdlm.h is not installed"
	abi=$SRC/clusterd/libdlm/abi.h modes=$SRC/clusterd/core/lock/dlm_mode.h
	{
		echo '#include <stddef.h>'
		echo '#include <stdio.h>'
		echo '#define P(x) printf("%s %lu\n", #x, (unsigned long)(x));'
		echo 'int main(void) { struct dlm_lksb k; P(sizeof(k))'
		for f in sb_status sb_lkid sb_flags sb_lvbptr; do
			echo "P(offsetof(struct dlm_lksb, $f)) P(sizeof(k.$f))"
		done
		awk '$1 == "#define" && NF == 3 { print "P(" $2 ")" }' $abi
		sed -n 's/^\tDLM_F_\([A-Z]*\).*/P(FLAG(\1))/p
		    s/^\t\(DLM_SBF_[A-Z]*\).*/P(\1)/p' $modes
		printf 'P(MODE(%s))\n' NL CR CW PR PW EX
		echo 'return 0; }'
	} >print.c
	atf_check $cc -o theirs -include libdlm.h '-DFLAG(f)=LKF_##f' \
	    '-DMODE(m)=LKM_##m##MODE' print.c
	atf_check $cc -o ours $(pkg-config --cflags libbsd-overlay) -include $abi \
	    -include $modes '-DFLAG(f)=DLM_F_##f' '-DMODE(m)=DLM_##m' print.c
	atf_check -o save:values -o match:'^FLAG\(ALTCW\) 65536$' ./theirs
	atf_check -o file:values ./ours
	# The compiler refuses a second declaration with another type.
	sed '/^#define/d; /^struct dlm_lksb {/,/^};/d' $abi >again.c
	atf_check $cc -include libdlm.h -fsyntax-only again.c
}

atf_init_test_cases() {
	atf_add_test_case symbols
	atf_add_test_case declarations
}
