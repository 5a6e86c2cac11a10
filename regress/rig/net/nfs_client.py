# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""nfs_client.py FOLDER STATUS LOCKED OPENED [returns]

Imitates the kernel's NFS server for one client, whose files in /proc/fs/nfsd/clients
go to FOLDER.  The client locks ten bytes of the file LOCKED, and only opens OPENED.

A lease on the file ctl blocks a process that opens it for writing.  Meanwhile the
lock is released, as the kernel does within the write.  With "returns", the client
renews its lease at that moment instead, so ctl must stay empty.
"""

import ctypes
import fcntl
import os
import signal
import sys
import threading
import time
from pathlib import Path


def write_info(folder: Path, status: str) -> None:
    (folder / "info").write_text(
        f'clientid: 0x1\naddress: "10.0.0.9:700"\nstatus: {status}\n'
        'seconds from last renew: 100\nname: "status: courtesy"\n'
    )


def describe_state(kind: str, path: str) -> str:
    st = os.stat(path)
    file = f"{os.major(st.st_dev):02x}:{os.minor(st.st_dev):02x}:{st.st_ino}"
    return f'- 0x01: {{ type: {kind}, superblock: "{file}", filename: "{path}" }}\n'


def main() -> None:
    folder, (status, locked, opened) = Path(sys.argv[1]), sys.argv[2:5]
    while "VmSize" in Path("/proc/self/status").read_text():
        time.sleep(0.01)
    file = os.open(locked, os.O_RDWR)
    fcntl.lockf(file, fcntl.LOCK_EX, 10)
    folder.mkdir(parents=True)
    (folder / "states").write_text(
        describe_state("open, access: rw, deny: --", opened)
        + describe_state("lock", locked)
    )
    (folder / "ctl").touch()
    ctl = os.open(folder / "ctl", os.O_RDONLY)
    fcntl.fcntl(ctl, fcntl.F_SETLEASE, fcntl.F_RDLCK)
    write_info(folder, status)
    signal.sigwait({signal.SIGIO})
    if sys.argv[5:]:
        write_info(folder, "confirmed")
    else:
        (folder / "states").write_text("")
        os.close(file)
    os.close(ctl)
    signal.pause()


# Without its first thread a process shows no memory, like a thread of the kernel.
Path("/proc/self/comm").write_text("nfsd")
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGIO})
threading.Thread(target=main).start()
ctypes.CDLL(None).pthread_exit(None)
