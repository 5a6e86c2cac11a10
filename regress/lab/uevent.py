# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""uevent.py add|remove NAME: tells a node's systemd of the disk /dev/NAME, as udevd would.

The event reaches only the node's network namespace, and /run is the node's own.
"""

import os
import pathlib
import socket
import struct
import sys
import time

NETLINK_KOBJECT_UEVENT = 15
GROUP_UDEV = 2


def update_database(action: str, number: str, name: str) -> None:
    for folder, text in (("data", f"S:{name}\nI:1\nG:systemd\nQ:systemd\nV:1\n"),
                         ("tags/systemd", "")):
        path = pathlib.Path(f"/run/udev/{folder}/b{number}")
        path.parent.mkdir(parents=True, exist_ok=True)
        if action == "add":
            path.write_text(text)
        else:
            path.unlink()


def send_event(keys: dict[str, object]) -> None:
    body = "".join(f"{key}={value}\0" for key, value in keys.items()).encode()
    # The header ends with two hashes, and a Bloom filter that matches all tags.
    header = (b"libudev\0" + struct.pack(">I", 0xFEEDCAFE) +
              struct.pack("=III", 40, 40, len(body)) + bytes(8) + b"\xff" * 8)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_KOBJECT_UEVENT) as sock:
        try:
            sock.sendto(header + body, (0, GROUP_UDEV))
        except ConnectionRefusedError:
            pass  # The kernel refuses its own copy; the group has the event.


def main(action: str, name: str) -> None:
    if b"container=lab" not in pathlib.Path("/proc/1/environ").read_bytes().split(b"\0"):
        sys.exit("uevent.py: this is not a whole machine of the lab")
    device = os.stat(f"/dev/{name}").st_rdev
    major, minor = os.major(device), os.minor(device)
    path = os.path.realpath(f"/sys/dev/block/{major}:{minor}")
    update_database(action, f"{major}:{minor}", name)
    if action == "remove":
        os.unlink(f"/dev/{name}")
    send_event({
        "UDEV_DATABASE_VERSION": 1, "ACTION": action, "SUBSYSTEM": "block",
        "DEVPATH": path.removeprefix("/sys"), "DEVNAME": f"/dev/{os.path.basename(path)}",
        "DEVLINKS": f"/dev/{name}", "DEVTYPE": "disk", "MAJOR": major, "MINOR": minor,
        "SEQNUM": time.monotonic_ns() // 1000, "USEC_INITIALIZED": 1,
        "TAGS": ":systemd:", "CURRENT_TAGS": ":systemd:",
    })


main(*sys.argv[1:])
