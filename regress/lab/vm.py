# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""A qemu guest that writes to its disk, for transcript-vm.sh.

vm.py create IMAGE          makes a preallocated .raw or a thin .qcow2 image
vm.py run IMAGE RECORD      runs the guest until RECORD.stop exists
vm.py verify IMAGE RECORD   checks each write that the guest saw acknowledged

RECORD, outside the volume, has the number of acknowledged writes and the
duration of the longest one in milliseconds.
"""

import os
import struct
import subprocess
import sys
import tempfile
import time

SIZE = 256 << 20
BLOCK = 4096
STRIDE = 16384
BEGIN = b"<"

# After each timer interrupt, 18 times a second, the guest fills a block with
# the number n of the request and writes it to byte n * STRIDE.  It sends BEGIN
# to the debug console before the request, and the BIOS's status afterwards.
CODE = bytes.fromhex(
    "31c0 8ed8 8ec0 6631ed"         # ds = es = n = 0
    "6645 6689e8"                   # again: eax = ++n
    "bf0080 b90004 66f3ab"          # fill the block at 0x8000
    "66c1e005 66a3487c"             # the request's sector = n * 32
    "b03c e6e9"                     # send BEGIN
    "b80043 be407c b280 cd13"       # BIOS: write the request at 0x7c40
    "88e0 e6e9"                     # send the status
    "fb f4 ebd4")                   # sti; hlt; jmp again
REQUEST = struct.pack("<HHHHQ", 16, BLOCK // 512, 0x8000, 0, 0)
BOOT = (CODE.ljust(0x40, b"\0") + REQUEST).ljust(510, b"\0") + b"\x55\xaa"


def format_of(image: str) -> str:
    return image.rpartition(".")[2]


def call(*command: str) -> None:
    if subprocess.run(command).returncode != 0:
        sys.exit(f"vm.py: failed: {' '.join(command)}")


def create(image: str) -> None:
    kind = format_of(image)
    options = ["-o", "preallocation=falloc"] if kind == "raw" else []
    call("qemu-img", "create", "-q", "-f", kind, *options, image, str(SIZE))
    with tempfile.NamedTemporaryFile() as boot:
        boot.write(BOOT)
        boot.flush()
        call("qemu-img", "convert", "-n", "-t", "none", "-f", "raw",
             "-O", kind, boot.name, image)


def run(image: str, record: str) -> None:
    # The BIOS sends no flush, so write-cache=off has qemu flush each write.
    qemu = subprocess.Popen(
        ["qemu-system-x86_64", "-accel", "tcg", "-m", "32", "-nodefaults",
         "-display", "none", "-no-reboot", "-debugcon", "stdio", "-drive",
         f"file={image},format={format_of(image)},if=none,id=disk,"
         "cache=none,aio=native,werror=report",
         "-device", "virtio-blk-pci,drive=disk,write-cache=off,bootindex=0"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0)
    assert qemu.stdout is not None
    out = os.open(record, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    writes, longest = 0, 0.0
    try:
        while not os.path.exists(record + ".stop"):
            if qemu.stdout.read(1) != BEGIN:
                sys.exit(f"vm.py: the guest of {image} has stopped")
            began = time.monotonic()
            if qemu.stdout.read(1) != b"\0":
                sys.exit(f"vm.py: write {writes + 1} to {image} has failed")
            writes += 1
            longest = max(longest, time.monotonic() - began)
            os.pwrite(out, b"%9d %9d\n" % (writes, longest * 1000), 0)
    finally:
        qemu.terminate()
        qemu.wait()


def verify(image: str, record: str) -> None:
    with open(record) as file:
        writes = int(file.read().split()[0])
    if format_of(image) == "qcow2":
        # Status 3 is for leaked clusters, which a power loss may leave.
        status = subprocess.run(["qemu-img", "check", "-q", image]).returncode
        if status not in (0, 3):
            sys.exit(f"vm.py: qemu-img check finds errors in {image}")
    with tempfile.NamedTemporaryFile() as raw:
        call("qemu-img", "convert", "-f", format_of(image), image, raw.name)
        for n in range(1, writes + 1):
            block = os.pread(raw.fileno(), BLOCK, n * STRIDE)
            if block != struct.pack("<I", n) * (BLOCK // 4):
                sys.exit(f"vm.py: write {n} of {writes} is not in {image}")
    print(f"{image}: all {writes} acknowledged writes are there")


if sys.argv[1:2] == ["create"] and len(sys.argv) == 3:
    create(sys.argv[2])
elif sys.argv[1:2] == ["run"] and len(sys.argv) == 4:
    run(sys.argv[2], sys.argv[3])
elif sys.argv[1:2] == ["verify"] and len(sys.argv) == 4:
    verify(sys.argv[2], sys.argv[3])
else:
    sys.exit(__doc__)
