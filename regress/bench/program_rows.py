# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The rows of bench-programs.sh.

A row prepares its files, yields its work, and then stops its servers.  The work
returns the number of its operations.  Programs run as the user nobody, and
servers listen only on sockets in the system's own folder.
"""

import glob
import os
import pwd
import random
import socket
import subprocess
import time
from typing import Callable, Dict, Iterator, List, Optional, Tuple

USER = pwd.getpwnam("nobody")
ENVIRONMENT = {"PATH": "/usr/bin:/bin:/usr/sbin:/sbin", "HOME": "/nonexistent", "LC_ALL": "C"}
TIMEOUT = 300  # seconds for a command
SOURCE_FILES = 1500


class Broken(Exception):
    """A program has failed."""


def run_line(line: str, folder: str = "/") -> None:
    result = subprocess.run(
        ["sh", "-c", line], cwd=folder, env=ENVIRONMENT, user=USER.pw_uid, group=USER.pw_gid,
        extra_groups=[], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE, timeout=TIMEOUT, check=False)
    if result.returncode != 0:
        raise Broken(f"{line}: {result.stderr.decode()[-600:]}")


class System:
    """A mounted file system, with a folder for sockets and logs beside it."""

    def __init__(self, work: str, name: str) -> None:
        self.name, self.source = name, f"{work}/source"
        self.dir, self.tmp = f"{work}/{name}", f"{work}/{name}.tmp"
        os.mkdir(self.tmp)
        for folder in self.dir, self.tmp:
            os.chown(folder, USER.pw_uid, USER.pw_gid)

    def prepare(self, name: str, line: str) -> str:
        """Runs the line in a new directory, unless an earlier row has made it."""
        folder = f"{self.dir}/{name}"
        if not os.path.exists(folder):
            run_line(f"mkdir {name} && cd {name} && {line}", self.dir)
        return folder

    def prepare_tree(self) -> str:
        return self.prepare("tree", f"cp -a {self.source} src")

    def prepare_image(self) -> str:
        return self.prepare("image", "head -c 128M /dev/urandom >raw")

    def write_file(self, name: str, text: str) -> str:
        with open(f"{self.tmp}/{name}", "w") as file:
            file.write(text)
        return file.name


Work = Callable[[], int]
Row = Callable[[System], Iterator[Work]]


def make_work(line: str, folder: str, operations: int) -> Work:
    def work() -> int:
        run_line(line, folder)
        return operations
    return work


def repeat_line(line: str, folder: str, count: int) -> Work:
    return make_work(f"for i in $(seq {count}); do {line} || exit; done", folder, count)


def serve_files(s: System, name: str, count: int, size: int, requests: int) -> Iterator[Work]:
    folder = s.prepare(name, "mkdir -p releases/1/static && ln -s releases/1 current && "
                       f"for i in $(seq {count}); do "
                       f"head -c {size} /dev/urandom >current/static/$i; done")
    path = f"{s.tmp}/{name}.sock"
    temporary = "".join(f"{kind}_temp_path {s.tmp}/{kind}; "
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    conf = s.write_file("nginx.conf", f"""daemon off; user nobody nogroup;
        pid {s.tmp}/nginx.pid; events {{}}
        http {{ sendfile on; access_log off; keepalive_requests 1000000; {temporary}
        server {{ listen unix:{path}; root {folder}/current; }} }}""")
    dice, body = random.Random(1), bytearray(size)

    def work() -> int:
        with socket.socket(socket.AF_UNIX) as client, client.makefile("rb") as answers:
            client.connect(path)
            for _ in range(requests):
                client.sendall(b"GET /static/%d HTTP/1.1\r\nHost: a\r\n\r\n"
                               % dice.randint(1, count))
                status = answers.readline()
                while answers.readline().strip():
                    pass
                if b" 200 " not in status or answers.readinto(body) != size:
                    raise Broken(f"nginx has not sent a whole file: {status!r}")
        return requests

    with subprocess.Popen(["nginx", "-e", "stderr", "-c", conf], env=ENVIRONMENT) as server:
        try:
            # nginx writes this file when it listens.
            while not os.path.exists(f"{s.tmp}/nginx.pid") and server.poll() is None:
                time.sleep(0.05)
            yield work
        finally:
            server.terminate()


def serve_database(s: System, options: str, transactions: int) -> Iterator[Work]:
    found = sorted(glob.glob("/usr/lib/postgresql/*/bin")) or ["/usr/bin"]
    setup = f"export PATH={found[-1]}:$PATH PGHOST={s.tmp} PGDATA={s.dir}/pg PGDATABASE=postgres;"
    is_new = not os.path.exists(f"{s.dir}/pg")
    s.prepare("pg", f"{setup} chmod 700 . && initdb -N -A trust")
    run_line(f"{setup} pg_ctl -w -l {s.tmp}/pg.log start -o '-k {s.tmp} -c listen_addresses= "
             "-c shared_buffers=4MB -c autovacuum=off -c dynamic_shared_memory_type=sysv'")
    try:
        if is_new:
            run_line(f"{setup} pgbench -i -I dtGvp --unlogged-tables -s 5 && psql " + "".join(
                f"-c 'alter table pgbench_{table} set logged' "
                for table in ("accounts", "branches", "tellers", "history")) +
                "-c 'vacuum analyze' -c checkpoint")
        run_line(f"{setup} psql -c 'select sum(abalance) from pgbench_accounts' "
                 "-c 'set enable_seqscan=off' -c 'select count(aid) from pgbench_accounts'")
        yield make_work(f"{setup} pgbench -n -M prepared {options} -t {transactions}", "/",
                        transactions)
    finally:
        run_line(f"{setup} pg_ctl -w -m fast stop")


def query_sqlite(s: System, mode: str, statement: str, count: int) -> Work:
    folder = s.prepare(f"sqlite-{mode}", f"sqlite3 db 'pragma journal_mode={mode}; "
                       "create table t(k integer primary key, v); insert into t "
                       "select value, randomblob(200) from generate_series(1, 100000)'")
    dice = random.Random(1)
    script = s.write_file("in.sql", "".join(
        f"{statement} where k = {dice.randint(1, 100000)};\n" for _ in range(count)))
    return make_work(f"sqlite3 db <{script}", folder, count)


def search_tree(s: System) -> Iterator[Work]:
    "grep -r, for each file"
    yield make_work("grep -r no-such-word src; [ $? -le 1 ]", s.prepare_tree(), SOURCE_FILES)


def show_git_status(s: System) -> Iterator[Work]:
    "git status, for each file"
    # git reads a file again while it is not older than the index.
    folder = s.prepare("git", f"cp -a {s.source}/. . && git init -q && "
                       "git -c core.compression=0 add . && git -c user.name=a "
                       "-c user.email=a@example.org commit -qm a && sleep 1 && git status")
    yield make_work("git status --porcelain", folder, SOURCE_FILES)


def import_modules(s: System) -> Iterator[Work]:
    "python3 imports its modules from the volume, for each start"
    folder = s.prepare("python", "tar -C $(python3 -c 'import os; print(os.__file__[:-5])') "
                       "--exclude='config-*' --exclude=test --exclude=lib2to3 -cf - . | tar -xf -")
    yield repeat_line(f"PYTHONPATH={folder} python3 -S -c 'import asyncio, argparse, "
                      "email.mime.text, http.server, json, logging, unittest'", "/", 3)


def compile_source(s: System) -> Iterator[Work]:
    "cc -c with its headers on the volume, for each source file"
    folder = s.prepare("build", "(cd /usr/include && tar -hcf - *.h netinet arpa asm-generic "
                       "linux *-linux-gnu/sys *-linux-gnu/bits *-linux-gnu/gnu *-linux-gnu/asm) | "
                       "tar -xf - && mv *-linux-gnu/* . && printf '#include <%s.h>\\n' stdio "
                       "stdlib string unistd fcntl errno signal pthread netdb sys/stat >a.c")
    yield repeat_line("cc -I. -c a.c", folder, 10)


def start_program(s: System) -> Iterator[Work]:
    "a copy of python3 starts from the volume"
    yield repeat_line("./program -S -E -c 0", s.prepare("start", "cp /usr/bin/python3 program"), 20)


def send_small_files(s: System) -> Iterator[Work]:
    "nginx sends one of 200 files of 16 KiB"
    yield from serve_files(s, "www", 200, 16384, 2000)


def send_large_files(s: System) -> Iterator[Work]:
    "nginx sends one of 4 files of 4 MiB"
    yield from serve_files(s, "download", 4, 4 << 20, 40)


def select_rows(s: System) -> Iterator[Work]:
    "pgbench -S, 75 MB of data, 4 MB of shared_buffers, for each transaction"
    yield from serve_database(s, "-S", 5000)


def scan_table(s: System) -> Iterator[Work]:
    "PostgreSQL scans a table of 64 MB"
    script = s.write_file("scan.sql", "set max_parallel_workers_per_gather = 0;\n"
                          "select sum(abalance) from pgbench_accounts;\n")
    yield from serve_database(s, f"-f {script}", 3)


def update_rows(s: System) -> Iterator[Work]:
    "pgbench with writes, for each transaction"
    yield from serve_database(s, "", 400)


def select_in_sqlite(s: System) -> Iterator[Work]:
    "SQLite with a rollback journal, for each SELECT"
    yield query_sqlite(s, "delete", "select length(v) from t", 2000)


def update_in_sqlite(s: System) -> Iterator[Work]:
    "SQLite in WAL mode, for each UPDATE"
    yield query_sqlite(s, "wal", "update t set v = randomblob(200)", 300)


def read_again(s: System) -> Iterator[Work]:
    "dd of a cached file in reads of 4 KiB, for each MiB"
    yield make_work("dd if=raw of=/dev/null bs=4k count=16384", s.prepare_image(), 64)


def copy_file(s: System) -> Iterator[Work]:
    "cp of 128 MiB within the volume, and sync of the copy, for each MiB"
    yield make_work("cp raw copy && sync copy && rm copy", s.prepare_image(), 128)


def rsync_file(s: System) -> Iterator[Work]:
    "rsync of 128 MiB within the volume, for each MiB"
    yield make_work("rsync --fsync raw copy && rm copy", s.prepare_image(), 128)


def copy_tree(s: System) -> Iterator[Work]:
    "cp -a and rm -r of a tree, for each file"
    yield make_work("cp -a src copy && rm -r copy", s.prepare_tree(), SOURCE_FILES)


def rsync_tree(s: System) -> Iterator[Work]:
    "rsync -a of a tree that has not changed, for each file"
    yield make_work("rsync -a src/ mirror", s.prepare_tree(), SOURCE_FILES)


def append_lines(s: System) -> Iterator[Work]:
    "an append of 128 bytes"
    yield make_work("dd if=/dev/zero of=log bs=128 count=10000 oflag=append conv=notrunc && "
                    "rm log", s.prepare_image(), 10000)


def convert_image(s: System) -> Iterator[Work]:
    "qemu-img convert from raw to qcow2, for each MiB"
    yield make_work("qemu-img convert -t writeback -O qcow2 raw qcow2 && rm qcow2",
                    s.prepare_image(), 128)


ROWS: Dict[str, Row] = {
    "grep": search_tree, "git": show_git_status, "python": import_modules,
    "build": compile_source, "start": start_program, "nginx": send_small_files,
    "download": send_large_files, "pgread": select_rows, "pgscan": scan_table,
    "pgwrite": update_rows, "sqlread": select_in_sqlite, "sqlwrite": update_in_sqlite,
    "reread": read_again, "cpbig": copy_file, "rsyncbig": rsync_file, "cpsmall": copy_tree,
    "rsyncsmall": rsync_tree, "log": append_lines, "convert": convert_image}

# The system, and its limit: of requests, or as a share of another system's processor time.
AIMS: Dict[str, List[Tuple[str, Optional[str], float]]] = {
    "grep": [("read", None, 4.5)],
    "start": [("shared", None, 20)],
    "nginx": [("shared", None, 5.5)],
    "download": [("shared", None, 12), ("shared", "ext4", 1.5)],
    "pgread": [("all", None, 0.3)],
    "pgscan": [("all", None, 200), ("all", "ext4", 1.3)],
    "pgwrite": [("all", None, 5.5)],
    "sqlread": [("all", "base", 0.5)],
    "reread": [("read", None, 5), ("read", "ext4", 2)]}
