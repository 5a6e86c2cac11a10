# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""Checks `cluster edit`; edit_test.sh runs it.

edits.py SHELL layouts COUNT   random files in random layouts, against a model
edits.py SHELL aliases COUNT   the same with anchors, aliases and merge keys
edits.py SHELL examples FILE...   YAML files, and the examples of manuals
"""

import copy
import json
import os
import random
import re
import subprocess
import sys
from typing import Any

SHELL = sys.argv[1]
NAMES = ["alpha", "beta", "no", "007", "Gamma-1", "file", "votes"]


def run(*words: str) -> "subprocess.CompletedProcess[bytes]":
    return subprocess.run([SHELL, "cluster", *words], capture_output=True, check=False)


def save(name: str, text: bytes) -> str:
    with open(name, "wb") as f:
        f.write(text)
    return name


def require(ok: bool, what: str, *texts: bytes) -> None:
    if not ok:
        sys.exit("\n----\n".join([what] + [t.decode() for t in texts]))


class Layout:
    """Writes a value with random styles, and notes the owner of each comment."""

    def __init__(self) -> None:
        self.comments: dict[str, tuple[Any, ...]] = {}
        self.noise = random.choice([0, 0.1, 0.4])
        self.flow = random.choice([0.1, 0.5, 0.9])

    def end_line(self, path: tuple[Any, ...]) -> str:
        if random.random() >= self.noise:
            return "\n"
        mark = f"# <{len(self.comments)}> é, ] }} alpha: x"
        self.comments[mark] = path
        return f" {mark}\n"

    def write_between(self, path: tuple[Any, ...]) -> str:
        return self.end_line(path) if random.random() < self.noise else ""

    def write_scalar(self, value: Any) -> str:
        if not isinstance(value, str):
            return json.dumps(value)
        plain = [] if value in ("no", "007") or "\n" in value else [value]
        return random.choice(plain * 3 + [json.dumps(value), f"'{value}'"])

    def write_flow(self, value: Any, path: tuple[Any, ...], pad: str) -> str:
        if not isinstance(value, (dict, list)):
            return self.write_scalar(value)
        is_map = isinstance(value, dict)
        tall = random.random() < 0.3
        text = "{" if is_map else "["
        for i, key in enumerate(value):
            sub = path + (key,) if not isinstance(key, list) else path
            if tall:
                text += self.end_line(last if i else path) + self.write_between(path) + pad
            elif i or random.random() < 0.2:
                text += " "
            if is_map:
                text += self.write_scalar(key) + ": "
            text += self.write_flow(value[key] if is_map else key, sub, pad + " ")
            last: tuple[Any, ...] = sub
            if i < len(value) - 1 or random.random() < 0.2:
                text += random.choice([",", ",", " ,", "\n" + pad + ","][: 3 + (not tall)])
        if tall and value and random.random() < 0.5:
            text += self.end_line(last) + pad
        return text + ("}" if is_map else "]")

    def write_value(self, value: Any, path: tuple[Any, ...], pad: str) -> str:
        """The text behind a colon or a dash."""
        deeper = pad + " " * random.randint(1, 4)
        if isinstance(value, str) and random.random() < 0.1:
            return f" >-\n{deeper}  {value}\n"
        if not isinstance(value, (dict, list)) or not value or random.random() < self.flow:
            gap = random.choice([" ", " ", "   ", "\n" + deeper])
            return gap + self.write_flow(value, path, deeper) + self.end_line(path)
        if isinstance(value, list) and path[-1] == "nodes" and random.random() < 0.5:
            deeper = pad
        return self.end_line(path) + self.write_block(value, path, deeper)

    def write_block(self, value: Any, path: tuple[Any, ...], pad: str) -> str:
        text = ""
        for key in value:
            # Only a comment at the left margin cannot continue a block scalar.
            text += self.write_between(path).lstrip(" ")
            if isinstance(value, list):
                sub = path if isinstance(key, list) else path + (key,)
                text += pad + "-" + self.write_value(key, sub, pad + " ")
                continue
            name = self.write_scalar(key)
            text += pad + (f"? {name}\n{pad}:" if random.random() < 0.05 else name + ":")
            text += self.write_value(value[key], path + (key,), pad)
        return text

    def write_file(self, model: dict[str, Any]) -> bytes:
        pad = random.choice(["", "", "  "])
        if random.random() < 0.1:
            text = self.write_flow(model, (), " ") + "\n"
        else:
            text = self.write_block(model, (), pad)
        text = random.choice(["", "", "---\n", "\ufeff"]) + text
        text = random.choice([text, text, text + "...\n", text[:-1]])
        return text.replace("\n", random.choice(["\n", "\n", "\r\n"])).encode()


class AliasLayout(Layout):
    """Also writes anchors; if it shares values, aliases and merge keys too."""

    def __init__(self) -> None:
        super().__init__()
        self.shares = random.random() < 0.7
        self.anchors: dict[str, str] = {}  # by the value in JSON
        self.count = 0

    def add_merges(self, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        own = {key: self.add_merges(item) for key, item in value.items()}
        if self.shares and own and random.random() < 0.1:
            key = random.choice(list(own))
            own["<<"] = {key: own.pop(key)}
        return {key: own[key] for key in random.sample(list(own), len(own))}

    def name_value(self, value: Any) -> str:
        """Returns an anchor with a blank before it, or nothing."""
        if random.random() < 0.7:
            return ""
        self.count += 1
        self.anchors[json.dumps(value)] = f"a{self.count}"
        return f" &a{self.count}"

    def write_scalar(self, value: Any) -> str:
        return "<<" if value == "<<" else super().write_scalar(value)

    def write_flow(self, value: Any, path: tuple[Any, ...], pad: str) -> str:
        if self.shares and json.dumps(value) in self.anchors and random.random() < 0.5:
            return "*" + self.anchors[json.dumps(value)]
        text = super().write_flow(value, path, pad)
        return f"{self.name_value(value)} {text}".lstrip(" ")

    def write_value(self, value: Any, path: tuple[Any, ...], pad: str) -> str:
        if not isinstance(value, (dict, list)) or not value or random.random() < self.flow:
            return " " + self.write_flow(value, path, pad + " ") + self.end_line(path)
        deeper = pad if isinstance(value, list) and path[-1] == "nodes" and random.random() < 0.5 else pad + "  "
        text = self.end_line(path) + self.write_block(value, path, deeper)
        return self.name_value(value) + text

    def write_file(self, model: dict[str, Any]) -> bytes:
        return super().write_file(self.add_merges(model))


def shuffle_keys(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    return {k: shuffle_keys(value[k]) for k in random.sample(list(value), len(value))}


def make_model(names: list[str]) -> dict[str, Any]:
    devices: dict[str, Any] = {
        "all": {"agent": "fence_virsh", "targets": {n: {} for n in names}},
        "own": {"agent": "fence_x", "targets": {names[0]: {"port": "1"}}},
    }
    model = {
        "cluster": "demo",
        "x-note": "alpha",
        "nodes": {n: {"id": i + 1, "links": [f"10.0.0.{i + 1}"]} for i, n in enumerate(names)},
        "fencing": {
            "devices": devices,
            "levels": {n: [["own"]] * (n == names[0]) + [["all"]] for n in names},
        },
        "filesystems": {"data": {"device": "/dev/x", "mount": "/srv/data", "nodes": names[:]}},
        "services": {"db": {"unit": "db", "nodes": random.sample(names, 2)}},
    }
    if len(names) == 2 and random.random() < 0.7:
        model["quorum"] = random.choice([{"two_node": True}, {"two_node": True, "wait_for_all": True}])
    elif random.random() < 0.5:
        model["quorum"] = random.choice([{}, {"tie_breaker": names[-2:]}])
    if random.random() < 0.3:
        model["nodes"][names[-1]]["votes"] = 1  # type: ignore[index]
    return dict(shuffle_keys(model))


def change_model(m: dict[str, Any], names: list[str]) -> tuple[list[str], list[tuple[str, ...]]]:
    """Makes a random change; returns its edits, and the paths that may vanish."""
    name, quorum = random.choice(names), m.get("quorum", {})
    kind = random.choice(["add", "remove", "votes"])
    edits, gone = [], [("quorum",)] if len(quorum) == 1 else []
    if quorum.pop("two_node", None):
        edits += ["two_node", "false"]
    if kind == "add":
        name = random.choice([n for n in NAMES if n not in names])
        m["nodes"][name] = {"id": 9, "links": ["10.0.0.9"], "votes": 0}
        m["fencing"]["devices"]["all"]["targets"][name] = {}
        m["fencing"]["levels"][name] = [["all"]]
        edits += ["add", name, "9", "10.0.0.9", "votes", name, "0"]
    elif kind == "votes":
        votes = random.choice(["default", "2"])
        m["nodes"][name]["votes"] = 1 if votes == "default" else 2
        edits += ["votes", name, votes]
        return edits, [*gone, ("quorum", "two_node"), ("nodes", name, "votes")]
    else:
        del m["nodes"][name], m["fencing"]["levels"][name]
        del m["fencing"]["devices"]["all"]["targets"][name]
        if name == names[0]:
            del m["fencing"]["devices"]["own"]
        lists = m["filesystems"]["data"]["nodes"], m["services"]["db"]["nodes"]
        for nodes in (*lists, quorum.get("tie_breaker", [])):
            nodes[:] = [n for n in nodes if n != name]
        edits += ["remove", name]
        if len(names) == 3 and "tie_breaker" not in quorum:
            m.setdefault("quorum", {})["two_node"] = True
            edits += ["two_node", "true"]
        return edits, [*gone, ("quorum", "two_node"), (name,), ("own",)]
    return edits, [*gone, ("quorum", "two_node")]


def has_part(path: tuple[Any, ...], part: tuple[str, ...]) -> bool:
    return any(path[i : i + len(part)] == part for i in range(len(path)))


def check_layout(seed: str, kind: type[Layout]) -> str:
    random.seed(seed)
    names = random.sample(NAMES, random.randint(2, 4))
    model, layout = make_model(names), kind()
    old = layout.write_file(model)
    wanted = copy.deepcopy(model)
    edits, gone = change_model(wanted, names)
    what = f"seed {seed}: {' '.join(edits)}"
    new = run("edit", save("old", old), *edits)
    if isinstance(layout, AliasLayout) and layout.shares and b"an alias or a merge key" in new.stderr:
        require(new.returncode == 65 and not new.stdout, what, old, new.stdout)
        return "refused"
    require(new.returncode == 0, what, old, new.stderr)
    diff = run("facts", "--changes", save("wanted", json.dumps(wanted).encode()), save("new", new.stdout))
    require(diff.returncode == 0 and not diff.stdout, what, old, new.stdout, diff.stdout, diff.stderr)
    for mark, path in layout.comments.items():
        path = tuple(key for key in path if key != "<<")
        kept = mark.encode() in new.stdout or any(has_part(path, g) for g in gone)
        require(kept, f"{what}: {mark} is lost", old, new.stdout)
    bare = b"\n" in new.stdout.replace(b"\r\n", b"")
    require(not (bare and b"\r\n" in old), f"{what}: mixed line ends", old, new.stdout)
    return "edited"


def read_examples(path: str) -> list[bytes]:
    """A manual's example gets the required sections that it lacks."""
    with open(path, "rb") as f:
        text = f.read()
    if not re.search(r"\.([578]|md)$", path):
        return [text]
    examples = []
    for block in re.findall(rb"(?ms)^(?:\.Bd -literal[^\n]*|```yaml)\n(.*?)^(?:\.Ed|```)", text):
        if not re.search(rb"(?m)^(nodes|fencing|quorum|filesystems|services):", block):
            continue
        names = [b"alpha", b"beta"] + [b"gamma"] * (b"gamma" in block)
        nodes = b"".join(b"\n  %s: {id: %d, links: [10.0.0.%d]}" % (n, i + 1, i + 1) for i, n in enumerate(names))
        for key, value in (b"cluster", b" demo"), (b"nodes", nodes), (b"fencing", b" manual"):
            if not re.search(b"(?m)^" + key + b":", block):
                block += key + b":" + value + b"\n"
        examples.append(block)
    return examples


def edit_example(path: str, old: bytes, *edits: str) -> bytes:
    """Returns the result, or nothing after a refusal with a remedy."""
    r = run("edit", save("old", old), *edits)
    if r.returncode != 0:
        remedy = re.search(rb"run the command again|stop clusterd|write position", r.stderr)
        ok = r.returncode == 65 and remedy and not r.stdout and b"another value" not in r.stderr
        require(bool(ok), f"{path}: {' '.join(edits)}", old, r.stderr)
    return r.stdout


def check_example(path: str, old: bytes) -> list[str]:
    facts = run("facts", save("old", old))
    if facts.returncode != 0:
        return []
    done, text = ["valid"], facts.stdout.decode()
    name, links = re.findall(r"(?m)^nodes\.(.*)\.links=(.*)", text)[-1]
    links = re.sub(r"[0-9a-f]+(?=,|$)", "222", links)
    new = edit_example(path, old, "add", "added", "63", links, "votes", "added", "0")
    if new:
        back = edit_example(path, new, "remove", "added")
        require(back.rstrip() == old.rstrip(), f"{path}: remove does not undo add", old, new, back)
        done.append("added")
    new = edit_example(path, old, "two_node", "false", "remove", name)
    if new:
        left = run("facts", save("new", new)).stdout.decode()
        named = re.search(rf"(?m)^(nodes|fencing.*targets|fencing.levels)\.{name}=", left)
        require("cluster=" in left and not named, f"{path}: {name} is left", old, new)
        done.append("removed")
    return done


def main() -> None:
    if sys.argv[2] in ("layouts", "aliases"):
        kind = Layout if sys.argv[2] == "layouts" else AliasLayout
        done = [check_layout(f"{os.environ.get('TEST_SEED', '1')}.{i}", kind) for i in range(int(sys.argv[3]))]
        if kind is AliasLayout:
            print(*(f"{word} {done.count(word)}" for word in ("edited", "refused")), sep="\n")
        return
    done = [d for path in sys.argv[3:] for old in read_examples(path) for d in check_example(path, old)]
    print(*(f"{word} {done.count(word)}" for word in ("valid", "added", "removed")), sep="\n")


main()
