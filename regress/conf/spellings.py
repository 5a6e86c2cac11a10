# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""Writes random valid configurations in random spellings; spelling_test.sh runs it.

spellings.py CONFCHECK COUNT [CLUSTERD]

Each spelling must have the meaning and the hash of the configuration in JSON.
The parser must note exactly those files that 0.6.0 refuses; CLUSTERD is that
release, and is then asked too.  TEST_SEED selects other configurations.
"""

import json
import os
import random
import subprocess
import sys
from typing import Any

import yaml

NAMES = ["alpha", "no", "010", "On", "null", "1e3", "true", "x-ray", "Manual", "y"]
OPTIONS = ["True", "yes", "010", "5 s", "Manual", "null", "<<", "*a0", "a, b"]


class Word(str):
    """A word of the key's type, in any case."""


class Duration(str):
    """A number and a unit."""


class Names(list[Any]):
    """A list that a single value may replace since 0.7.0."""


class Items(list[Any]):
    """A list that a single value could always replace."""


class Section(dict[str, Any]):
    """A map that may be left empty."""


def pick_word(*words: str) -> Word:
    return Word(random.choice(words))


def toss() -> bool:
    return random.random() < 0.5


def pick_some(entries: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in entries.items() if toss()}


def make_fencing(names: list[str]) -> Any:
    if random.random() < 0.3:
        return Word("manual")
    options: dict[str, Any] = {f"o{i}": text for i, text in enumerate(random.sample(OPTIONS, 3))}
    options["password"] = random.choice(["one", "two", {"file": "/secret"}])
    targets = {name: pick_some({"port": random.choice(["1", "010", "on"])}) for name in names}
    devices = {
        name: {"agent": "/bin/false", "targets": targets, "options": options}
        | pick_some({"trusted": toss(), "at_once": 2, "timeout": Duration("2m"), "driver": Word("agent")})
        for name in ("pdu", "off")
    }
    levels = [Names([Names(["pdu"])]), [["pdu", "off"]], [["off"], Names(["pdu"])]]
    return {"devices": devices, "levels": {name: random.choice(levels) for name in names}} | pick_some(
        {"tries": 3, "power_on": toss(), "on_join_delay": Duration("0s"), "test_interval": Duration("2h")}
    )


def make_model() -> dict[str, Any]:
    names, links = random.sample(NAMES, random.randint(3, 5)), random.randint(1, 2)
    some = Names(random.sample(names, random.randint(1, 2)))
    run = random.choice([["/bin/true"], ["/bin/test", "Yes", "010"]])
    volumes = Section(
        (name, {"device": f"/dev/{name}", "mount": f"/srv/{name}", "auto": True})
        for name in random.sample(["data", "no"], random.randint(0, 2))
    )
    for volume in volumes.values():
        volume |= pick_some({"nodes": some, "kill_stale": toss(), "driver": Word("user")})
    services = Section(
        (name, {"unit": Items([name]), "nodes": some, "address": Items([f"10.0.0.{50 + i}/24"])})
        for i, name in enumerate(random.sample(["db", "yes", "007"], random.randint(0, 3)))
    )
    for service in services.values():
        service |= pick_some({"check": run, "stop_timeout": Duration("90s"), "on_stuck": Word("wait")})
        service |= pick_some({"volumes": Items(list(volumes)[:1])})
    transport = {
        "port": random.randint(1024, 65535),
        "mode": pick_word("passive", "active", "duplicate-on-loss"),
        "dscp": random.choice([Word("ef"), Word("af41"), 5]),
        "mtu": random.choice([Word("auto"), 1400]),
        "relay": toss(),
    }
    membership = {
        "detect": pick_word("fast", "normal"),
        "failure_timeout": Duration(random.choice(["5s", "4500ms", "6000000us"])),
        "provider": Word("none"),
    }
    tie = random.choice([pick_word("none", "lowest", "highest"), some])
    return {
        "cluster": "demo",
        "nodes": {
            name: {"id": i + 1, "links": Names(f"10.0.{k}.{i + 1}" for k in range(links))} | pick_some({"votes": 1})
            for i, name in enumerate(names)
        },
        "fencing": make_fencing(names),
        "filesystems": volumes,
        "services": services,
    } | pick_some(
        {
            "schema": 1,
            "transport": pick_some(transport),
            "membership": pick_some(membership),
            "quorum": pick_some({"wait_for_all": toss(), "tie_breaker": tie}),
            "log": {"level": pick_word("info", "debug")},
            "alerts": random.choice([{"mail": Items(["root"])}, {"run": run}]),
        }
    )


class Speller:
    """Writes one file, and counts the spellings in it that 0.6.0 refuses."""

    def __init__(self, rate: float) -> None:
        self.rate = rate
        self.new = 0
        self.above: list[str] = []  # x- keys for the section that is being written
        self.anchors: dict[str, str] = {}  # by the text of the value
        self.keys = 0
        self.merges = 0  # open ones; each adds to the depth of the text

    def use_new(self) -> bool:
        chosen = random.random() < self.rate
        self.new += chosen
        return chosen

    def quote(self, text: str) -> str:
        plain = [] if text in ("<<", "*a0", "a, b") else [text]
        return random.choice(plain * 2 + [f'"{text}"', f"'{text}'"])

    def change_case(self, word: str) -> str:
        return random.choice([word.upper(), word.capitalize()])

    def write_scalar(self, value: Any) -> str:
        if isinstance(value, bool) and self.use_new():
            word = random.choice(["true", "yes", "on", "y"] if value else ["false", "no", "off", "n"])
            return random.choice([f'"{word}"', self.quote(self.change_case(word)), "yes" if value else "off"])
        if isinstance(value, int):
            return f'"{value}"' if not isinstance(value, bool) and self.use_new() else json.dumps(value)
        if isinstance(value, Word) and self.use_new():
            value = self.change_case(value)
        elif isinstance(value, Duration) and self.use_new():
            unit = value.lstrip("0123456789")
            value = value[: -len(unit)] + " " + random.choice([unit, unit.upper().replace("M", "m")])
        return self.quote(value)

    def share(self, text: str) -> str:
        """Returns an alias.  Each section defines the names a0, a1 and so on again."""
        if text not in self.anchors:
            self.anchors[text] = f"a{len(self.anchors)}"
            self.keys += 1
            self.above.append(f"x-{self.keys}: &{self.anchors[text]} {text}\n")
        return f"*{self.anchors[text]} "

    def write_entries(self, value: dict[str, Any]) -> list[str]:
        keys, merged = random.sample(list(value), len(value)), []
        if keys and self.merges < 3 and self.use_new():
            self.merges += 1
            cut = random.randrange(len(keys))
            keys, first = keys[:cut], {key: value[key] for key in keys[cut:]}
            # The map's own keys win, and then the earlier map.
            maps = [self.write_value(first | dict.fromkeys(keys, "lost"))]
            if toss():
                maps.append(self.write_value(dict.fromkeys(value, "lost")))
            merged = ["<<: " + (f"[{', '.join(maps)}]" if len(maps) > 1 or toss() else maps[0])]
            self.merges -= 1
        entries = merged + [f"{self.write_value(key)}: {self.write_value(value[key])}" for key in keys]
        return random.sample(entries, len(entries))

    def write_value(self, value: Any) -> str:
        single = isinstance(value, list) and len(value) == 1
        if single and isinstance(value[0], list) and isinstance(value, Names) and self.use_new():
            return self.write_value(value[0][0])
        if single and isinstance(value[0], str):
            if isinstance(value, Items) and toss() or isinstance(value, Names) and self.use_new():
                return self.write_value(value[0])
        if isinstance(value, Section) and not value and self.use_new():
            return random.choice(["", "~", "null"])
        if isinstance(value, dict):
            text = "{" + ", ".join(self.write_entries(value)) + "}"
        elif isinstance(value, list):
            text = "[" + ", ".join(self.write_value(item) for item in value) + "]"
        else:
            text = self.write_scalar(value)
        if self.use_new():
            return self.share(text) if random.random() < 0.8 else f"&unused {text}"
        return text

    def write_file(self, model: dict[str, Any]) -> str:
        text = random.choice(["", "---\n", "x-note: {<<: 1, a: {<<: {b: c}}}\n"])
        for key in random.sample(list(model), len(model)):
            self.above, self.anchors = [], {}
            if isinstance(model[key], dict) and model[key] and toss():
                body = "".join(f"\n  {entry}" for entry in self.write_entries(model[key]))
            else:
                body = " " + self.write_value(model[key])
            text += "".join(self.above) + f"{key}:{body}\n"
        return text


class Dumper(yaml.SafeDumper):
    """Writes an alias for each list or map that the model has twice."""


def dump_with_pyyaml(model: dict[str, Any]) -> str:
    Dumper.add_multi_representer(str, lambda dumper, text: dumper.represent_str(str(text)))
    Dumper.add_multi_representer(list, Dumper.represent_list)
    Dumper.add_multi_representer(dict, Dumper.represent_dict)
    model = {key: None if isinstance(value, Section) and not value else value for key, value in model.items()}
    return str(yaml.dump(model, Dumper=Dumper, default_flow_style=random.choice([False, None, True])))


def check_seed(seed: str) -> None:
    random.seed(seed)
    model = make_model()
    dumped = dump_with_pyyaml(model)
    files = [(json.dumps(model), False), (dumped, "&id" in dumped or not (model["services"] and model["filesystems"]))]
    for rate in 0, 0.005, 0.01, 0.02, 0.1, 0.25:
        speller = Speller(rate)
        files.append((speller.write_file(model), speller.new > 0))
    paths = [f"{i}.yaml" for i in range(len(files))]
    for path, (text, _) in zip(paths, files):
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    said = subprocess.check_output([sys.argv[1], "-m", *paths], text=True).splitlines()
    for path, (text, new), line in zip(paths, files, said, strict=True):
        if line.startswith("error") or line.split()[:2] != said[0].split()[:2] or new != (line.split()[2] != "0"):
            sys.exit(f"seed {seed}: {line}; expected {said[0]}, new spelling: {new}\n{text}\n{files[0][0]}")
        for old in sys.argv[3:]:
            if new != (subprocess.run([old, "-n", "-f", path], capture_output=True, check=False).returncode != 0):
                sys.exit(f"seed {seed}: {old} {'accepts' if new else 'refuses'}\n{text}")


def main() -> None:
    for i in range(int(sys.argv[2])):
        check_seed(f"{os.environ.get('TEST_SEED', '1')}.{i}")


main()
