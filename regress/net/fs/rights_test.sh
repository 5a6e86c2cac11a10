#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that permissions apply on all nodes once chmod(2) or chown(2) has
# returned on one: a former owner or permitted user with the file open on
# another node can do no more than on a local file system.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

head() { needs 120 mkfs.gfs2 fsck.gfs2 python3; }

# sees NODE COMMAND EXPECTED: checks the output once, without a retry.
sees() {
	got=$(lab sh $1 -- sh -c "cd /srv/data && $2" 2>&1)
	[ "$got" = "$3" ] || atf_fail "$1 sees \"$got\", not \"$3\", by: $2"
}

two_nodes() {
	up $1 -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	must_at alpha 'mkdir u && chown 1000:1000 u'
}

clean() {
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}

# user FILE: runs Python on alpha as uid 1000, with the extra group 50.
# step(NAME) signals the test, and waits for it.
user() {
	cat - $1 >user.py <<-'END'
	import errno, os, sys, time
	os.chdir("/srv/data/u")
	os.setgroups([50]); os.setgid(1000); os.setuid(1000)
	def step(name: str) -> None:
	    open(name, "w").close()
	    end = time.monotonic() + 60
	    while not os.path.exists(name + ".done"):
	        if time.monotonic() > end:
	            sys.exit("nobody goes on after " + name)
	        time.sleep(0.02)
	def result(name: str, call, *args, **more) -> None:
	    try:
	        call(*args, **more)
	        print(name, "allowed", flush=True)
	    except OSError as e:
	        print(name, errno.errorcode[e.errno], flush=True)
	END
	lab sh alpha -- python3 $PWD/user.py >user.out 2>&1 &
	pid=$!
}

# Waits for the user's step.
stepped() {
	eventually 30 $L sh beta -- test -e /srv/data/u/$1 || {
		cat user.out
		atf_fail "the user does not come to: $1"
	}
}

atf_test_case former_owner cleanup
former_owner_head() { head; }
former_owner_body() {
	two_nodes r-owner
	cat >calls <<-'END'
	# The kernel learns of a change with the first answer: a file for each.
	names = ("mode", "owner", "group", "times", "now", "size")
	fds = {}
	for n in names:
	    open(n, "w").close()
	    os.chmod(n, 0o755)
	    fds[n] = os.open(n, os.O_RDWR)
	# Still his.
	result("mode", os.fchmod, fds["mode"], 0o2755)
	result("group", os.fchown, fds["mode"], -1, 50)
	step("mine")
	result("mode", os.fchmod, fds["mode"], 0o4755)
	result("owner", os.fchown, fds["owner"], 1000, -1)
	result("group", os.fchown, fds["group"], -1, 50)
	result("times", os.utime, fds["times"], (1, 1))
	result("now", os.utime, fds["now"])
	result("size", os.ftruncate, fds["size"], 3)
	END
	user calls
	stepped mine
	atf_check -o inline:'1000:50 755\n' $L sh beta -- stat -c '%u:%g %a' /srv/data/u/mode
	must_at beta 'cd u; chown root:root mode owner group times now size
	    chmod 4755 owner group times now size; touch mine.done'
	wait $pid || { cat user.out; atf_fail "the user fails"; }
	cat >expected <<-END
	mode allowed
	group allowed
	mode EPERM
	owner EPERM
	group EPERM
	times EPERM
	now EACCES
	size allowed
	END
	atf_check -o file:expected cat user.out
	# A descriptor that is open for writing may still write, which clears
	# set-user-id.
	sees beta 'cd u; stat -c "%n %u:%g %a %s" mode owner group times now size' "$(cat <<-END
	mode 0:0 755 0
	owner 0:0 4755 0
	group 0:0 4755 0
	times 0:0 4755 0
	now 0:0 4755 0
	size 0:0 755 3
	END
	)"
	clean
}
former_owner_cleanup() { cleanup; }

# as NAME EXPECTED MODE OWNER COMMAND...: beta changes the mode and owner of f,
# which alpha has cached.  A read on alpha under COMMAND must be allowed or
# refused, as EXPECTED.
as() {
	name=$1 expected=$2 mode=$3 owner=$4
	shift 4
	must_at alpha 'stat f >/dev/null'
	must_at beta "chown $owner f; chmod $mode f"
	got=$(lab sh alpha -- "$@" head -c 1 /srv/data/f 2>&1)
	case $got in
	x) got=allowed ;;
	*'Permission denied') got=refused ;;
	esac
	[ "$got" = $expected ] || atf_fail "$name: not $expected: $got"
}

# Groups, capabilities and user namespaces count as on a local file system.
still_allowed() {
	bob='setpriv --reuid=1001 --regid=1001'
	cap='--clear-groups --inh-caps=+dac_read_search --ambient-caps=+dac_read_search'
	cat >box.py <<-'END'
	# Runs a program as root of a user namespace, whose ids begin at 100000.
	import ctypes, os, sys
	made, mapped = os.pipe(), os.pipe()
	pid = os.fork()
	if pid == 0:
	    if ctypes.CDLL(None).unshare(0x10000000) != 0:
	        sys.exit("no user namespace")
	    os.write(made[1], b"x")
	    os.read(mapped[0], 1)
	    os.setgid(0); os.setuid(0)
	    os.execvp(sys.argv[1], sys.argv[1:])
	os.read(made[0], 1)
	for name in "uid_map", "gid_map":
	    with open(f"/proc/{pid}/{name}", "w") as f:
	        f.write("0 100000 1000")
	os.write(mapped[1], b"x")
	sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
	END
	box="python3 $PWD/box.py"
	as 'another user' refused 640 0:50 $bob --clear-groups
	as 'a member of the group' allowed 640 0:50 $bob --groups=50
	as 'a capable user' allowed 600 0:0 $bob $cap
	as 'root' allowed 600 7:7 env
	as 'root without capabilities' refused 600 7:7 setpriv --bounding-set=-all --inh-caps=-all
	as 'root of a container' refused 600 0:0 $box
	as 'root of a container, over its users' allowed 600 100007:100007 $box
	# An executable need not be readable.  (setpriv itself has capabilities
	# until it has started a program.)
	must_at alpha 'cp /bin/true true; chmod 755 true; stat true >/dev/null'
	must_at beta 'chmod 711 true'
	lab sh alpha -- $bob --clear-groups sh -c /srv/data/true || atf_fail "no execute permission"
	must_at beta 'chmod 744 true'
	lab sh alpha -- $bob --clear-groups sh -c /srv/data/true 2>/dev/null && atf_fail "executed without permission"
}

# While a node writes to a file, its kernel ignores the attributes in replies.
atf_test_case gone_permission cleanup
gone_permission_head() { head; }
gone_permission_body() {
	two_nodes r-gone
	must_at alpha 'echo x >f; chmod 644 f'
	cat >writer.py <<-'END'
	import os
	os.chdir("/srv/data")
	fd = os.open("f", os.O_WRONLY)
	while not os.path.exists("u/end"):
	    for i in range(500):
	        os.pwrite(fd, b"x", 0)
	END
	cat >owner.py <<-'END'
	import os, time
	os.chdir("/srv/data")
	for i in range(15):
	    for mode, name in (0o644, "on"), (0o600, "off"):
	        os.chmod("f", mode)
	        open(f"u/{name}{i}", "w").close()
	        while not os.path.exists(f"u/{name}{i}.done"):
	            time.sleep(0.002)
	END
	cat >calls <<-'END'
	granted = 0
	for i in range(15):
	    for name in "on", "off":
	        while not os.path.exists(name + str(i)):
	            time.sleep(0.002)
	        try:
	            os.close(os.open("../f", os.O_RDONLY))
	            granted += name == "off"
	        except PermissionError:
	            pass
	        open(f"{name}{i}.done", "w").close()
	open("end", "w").close()
	print(granted, "granted")
	END
	lab sh alpha -- python3 $PWD/writer.py &
	lab sh beta -- python3 $PWD/owner.py &
	user calls
	wait || atf_fail "a program fails"
	atf_check -o inline:'0 granted\n' cat user.out
	still_allowed
	clean
}
gone_permission_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case former_owner
	atf_add_test_case gone_permission
}
