# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""rights.py CHECK ALPHA BETA: permissions on two nodes, for net/fs/hidden_test.

ALPHA and BETA are the first processes of the nodes.  This program runs outside
their PID namespaces, so the mounts cannot read the credentials of its children,
as with an NFS server.  Prints each wrong result, and exits with 1 then.
"""

import ctypes
import errno
import os
import signal
import struct
import sys
import traceback
from typing import Callable

Call = Callable[[], object]
LIBC = ctypes.CDLL(None, use_errno=True)
NEWNS, NEWUSER = 0x20000, 0x10000000
STAFF = 2000
ROUNDS = 40
BROKEN = 255
ACL = "system.posix_acl_access"
ALPHA, BETA = (f"/proc/{pid}" for pid in sys.argv[2:4])
failures = 0


def check_libc(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def start(call: Call) -> int:
    """Runs the call in a child, whose exit status is its errno."""
    pid = os.fork()
    if pid != 0:
        return pid
    try:
        call()
    except OSError as e:
        os._exit(e.errno or BROKEN)
    except BaseException:
        traceback.print_exc()
        os._exit(BROKEN)
    os._exit(0)


def finish(pid: int) -> None:
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    if status != 0:
        raise OSError(status, os.strerror(status))


def become(uid: int, groups: list[int]) -> None:
    os.setgroups(groups)
    os.setgid(uid)
    os.setuid(uid)


def visible(call: Call, node: str = ALPHA) -> Call:
    """The call, made in the node's volume and PID namespace."""
    def enter() -> None:
        check_libc(LIBC.setns(os.open(node + "/ns/pid", os.O_RDONLY), 0))
        if node != ALPHA:
            os.chdir(node + "/root/srv/data")
        finish(start(call))
    return lambda: finish(start(enter))


def user(uid: int, groups: list[int], call: Call) -> Call:
    def run() -> None:
        become(uid, groups)
        call()
    return lambda: finish(start(run))


def member(call: Call) -> Call:
    return user(1000, [STAFF], call)


def stranger(call: Call) -> Call:
    return user(1001, [], call)


def expect(name: str, wanted: int, call: Call) -> None:
    global failures
    got = 0
    try:
        call()
    except OSError as e:
        got = e.errno or BROKEN
    if got != wanted:
        failures += 1
        print(f"{name}: {os.strerror(got)}, not {os.strerror(wanted)}", flush=True)


def touch(path: str) -> None:
    os.close(os.open(path, os.O_WRONLY | os.O_CREAT, 0o644))


def read(path: str) -> None:
    os.close(os.open(path, os.O_RDONLY))


def access(path: str) -> None:
    """access(2) sends no request of its own."""
    check_libc(LIBC.access(path.encode(), os.R_OK))


def set_acl(path: str, mode: int, staff: int = -1) -> None:
    """Sets the mode by an ACL, with an entry for STAFF unless that is -1."""
    group = [(4, mode >> 3 & 7, 0)]
    if staff >= 0:
        group = [(4, 0, 0), (8, staff, STAFF), (16, mode >> 3 & 7, 0)]
    entries = [(1, mode >> 6 & 7, 0), *group, (32, mode & 7, 0)]
    os.setxattr(path, ACL, struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *e) for e in entries))


def use_directory(name: str, path: str, wanted: int) -> None:
    expect(name + ", create", wanted, member(lambda: touch(path + "/new")))
    expect(name + ", list", wanted, member(lambda: os.listdir(path)))
    if wanted == 0:
        expect(name + ", remove", 0, member(lambda: os.unlink(path + "/new")))
        expect(name + ", stranger", errno.EACCES, stranger(lambda: os.listdir(path)))


def check_directories() -> None:
    for name, node in ("here", ALPHA), ("there", BETA):
        visible(lambda: os.mkdir(name, 0o755))()
        os.listdir(name)
        visible(lambda: (os.chown(name, 0, STAFF), os.chmod(name, 0o2770)), node)()
        use_directory(name + ", chmod", name, 0)
        visible(lambda: os.chmod(name, 0o707), node)()
        use_directory(name + ", all but the group", name, errno.EACCES)
        visible(lambda: (os.chown(name, 0, 0), set_acl(name, 0o770, 7)), node)()
        use_directory(name + ", ACL", name, 0)
        visible(lambda: set_acl(name, 0o770, 0), node)()
        use_directory(name + ", entry revoked", name, errno.EACCES)
    # The prober reaches every file through the root.
    visible(lambda: (os.chown(".", 0, STAFF), os.chmod(".", 0o770)), BETA)()
    use_directory("root", ".", 0)
    visible(lambda: os.chmod(".", 0o777), BETA)()


def share_own() -> None:
    os.mkdir("own")
    os.chmod("own", 0o750)
    os.chown("own", -1, STAFF)
    os.chmod("own", 0o2770)
    assert os.stat("own").st_mode & 0o7777 == 0o2770, "chmod has lost set-group-id"
    set_acl("own", 0o770, 7)
    assert os.stat("own").st_mode & 0o7777 == 0o2770, "setfacl has lost set-group-id"
    touch("own/doc")
    os.chmod("own/doc", 0o660)


def check_groups() -> None:
    check_directories()
    expect("owner", 0, member(share_own))
    expect("colleague", 0, user(1002, [STAFF], lambda: touch("own/doc")))
    expect("owner outside the group", 0, user(1000, [], lambda: set_acl("own", 0o770, 7)))
    assert os.stat("own").st_mode & 0o7777 == 0o770, "setfacl has kept set-group-id"


def change_image(name: str) -> None:
    """The container's user 33 changes its own files, and each is copied up."""
    become(33, [])
    with open(f"root/www/{name}", "a") as f:
        f.write("more")
    os.chmod(f"root/www/{name}", 0o600)
    os.mkdir(f"root/www/{name}.d")
    touch(f"root/tmp/{name}")
    os.unlink(f"root/tmp/{name}")


def run_container(name: str) -> None:
    """User 1000 mounts an overlay in a user namespace, as rootless podman does."""
    made, mapped = os.pipe(), os.pipe()

    def run() -> None:
        become(1000, [])
        check_libc(LIBC.unshare(NEWUSER | NEWNS))
        os.write(made[1], b"x")
        os.read(mapped[0], 1)
        check_libc(LIBC.mount(b"none", b"root", b"overlay", 0,
                              b"userxattr,lowerdir=lower,upperdir=upper,workdir=work"))
        change_image(name)

    check_libc(LIBC.setns(os.open(ALPHA + "/ns/mnt", os.O_RDONLY), 0))
    os.chdir("/srv/data")
    pid = start(run)
    os.close(made[1])
    os.read(made[0], 1)
    for ids in "uid_map", "gid_map":
        with open(f"/proc/{pid}/{ids}", "w") as f:
            f.write("0 1000 1\n1 100000 65536\n")
    os.write(mapped[1], b"x")
    finish(pid)


def make_image() -> None:
    for path in "lower", "upper", "work", "root", "lower/www", "lower/tmp":
        os.mkdir(path, 0o755)
        os.chown(path, 1000, 1000)
    os.chmod("lower/tmp", 0o1777)
    for path in "lower/www/first", "lower/www/second":
        touch(path)
    for path in "lower/www", "lower/www/first", "lower/www/second":
        os.chown(path, 100032, 100032)


def check_overlay() -> None:
    visible(make_image)()
    expect("container", 0, visible(lambda: run_container("first")))
    if failures > 0:
        return
    visible(lambda: (os.chmod("upper/www", 0o700), set_acl("lower/www/second", 0o640, 4)), BETA)()
    expect("container after a change", 0, visible(lambda: run_container("second")))


def write_forever(fd: int) -> None:
    while True:
        os.pwrite(fd, b"x", 0)


def race_with_writers(play: Callable[[int], None]) -> None:
    """The kernel discards attributes while its node writes to the file."""
    visible(lambda: (touch("f"), os.chown("f", 0, STAFF)))()
    fd = os.open("f", os.O_WRONLY)
    writers = [start(lambda: write_forever(fd)) for _ in range(2)]
    try:
        for i in range(ROUNDS):
            play(i)
    finally:
        for pid in writers:
            os.kill(pid, signal.SIGKILL)
    for pid in writers:
        assert os.waitpid(pid, 0)[1] == signal.SIGKILL, "an open descriptor has lost its right"
    os.close(fd)


def revoke(i: int) -> None:
    changes: list[tuple[str, Callable[[str, int], None], str]] = [
        ("chmod", os.chmod, BETA), ("setfacl", set_acl, BETA), ("local setfacl", set_acl, ALPHA)]
    name, change, node = changes[i % 3]
    call = access if i % 2 == 0 else read
    visible(lambda: os.chmod("f", 0o640), BETA)()
    expect(f"{call.__name__} after a grant", 0, member(lambda: call("f")))
    visible(lambda: change("f", 0o604), node)()
    expect(f"{call.__name__} after {name}", errno.EACCES, member(lambda: call("f")))


def revoke_unproven(i: int) -> None:
    visible(lambda: os.chmod("f", 0o644), BETA)()
    os.stat("f")
    visible(lambda: os.chmod("f", 0o600), BETA)()
    expect("read without a proof", errno.EACCES, stranger(lambda: read("f")))


def cover_mount() -> None:
    check_libc(LIBC.setns(os.open(ALPHA + "/ns/mnt", os.O_RDONLY), 0))
    check_libc(LIBC.mount(b"none", b"/srv/data", b"tmpfs", 0, None))


def check_covered() -> None:
    """The prober cannot reach a covered mount, so the mount checks each open."""
    finish(start(cover_mount))
    race_with_writers(revoke_unproven)


def main() -> None:
    os.umask(0)
    os.chdir(ALPHA + "/root/srv/data")
    {"groups": check_groups, "overlay": check_overlay, "covered": check_covered,
     "revoked": lambda: race_with_writers(revoke)}[sys.argv[1]]()
    sys.exit(failures > 0)


main()
