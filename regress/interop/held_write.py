# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""held_write.py INITIATOR TARGET SECTOR COMMAND...

Logs in to the guest's own iSCSI target, and sends a write of one sector.  When
the target asks for the data, COMMAND runs first.  Prints the write's SCSI
status.  Linux's initiator cannot hold data back.
"""

import socket
import struct
import subprocess
import sys

NOP_IN, RESPONSE, LOGGED_IN, READY = 0x20, 0x21, 0x23, 0x31
link = socket.create_connection(("127.0.0.1", 3260))
answers = link.makefile("rb")


def send(opcode: int, flags: int, fields: bytes, data: bytes = b"") -> None:
    head = struct.pack(">BBxxI", opcode, flags, len(data)) + fields
    link.sendall(head.ljust(48, b"\0") + data + bytes(-len(data) % 4))


def receive(opcode: int) -> bytes:
    while True:
        head = answers.read(48)
        size = int.from_bytes(head[5:8], "big")
        answers.read(size + -size % 4)
        if head[0] != NOP_IN:
            assert head[0] == opcode, head.hex()
            return head


def main() -> None:
    initiator, target, sector, *command = sys.argv[1:]
    keys = (f"InitiatorName={initiator}\0TargetName={target}\0SessionType=Normal\0"
            "HeaderDigest=None\0DataDigest=None\0ImmediateData=No\0InitialR2T=Yes\0"
            "MaxBurstLength=512\0FirstBurstLength=512\0MaxOutstandingR2T=1\0"
            "DefaultTime2Wait=0\0DefaultTime2Retain=0\0ErrorRecoveryLevel=0\0")
    send(0x43, 0x87, b"\x80held\0", keys.encode())
    last = receive(LOGGED_IN)
    assert last[1] == 0x87 and last[36] == 0, last.hex()
    # TEST UNIT READY takes the unit attentions.
    for number in range(4):
        send(0x01, 0x81, struct.pack(">8xIII", number, 0, number) + last[24:28])
        last = receive(RESPONSE)
    send(0x01, 0xa1, struct.pack(">8xIII4sBxIxH", 4, 512, 4, last[24:28], 0x2a, int(sector), 1))
    ready = receive(READY)
    subprocess.run(command, check=True)
    send(0x05, 0x80, ready[8:24] + bytes(4) + ready[24:28], b"held" * 128)
    print(f"status {receive(RESPONSE)[3]:#x}")


main()
