#!/usr/bin/env python3
"""Prints where the time of a run of ./check went: its longest builds, tests and parts of suites, and the CPU time
of each of its parts.

    tests/support/check_times.py LOGS
"""
import pathlib
import re
import sys
import xml.etree.ElementTree

SHOWN = 12
PART = re.compile(r"^(\w+): (?:ok|failed) \(([0-9.]+) s\)$", re.MULTILINE)


def show(title, times):
    longest = sorted(times, key=lambda entry: -entry[1])[:SHOWN]
    if longest:
        print(f"{title}: " + ", ".join(f"{name} {seconds:.0f} s" for name, seconds in longest))


def show_cpu(path: pathlib.Path) -> None:
    """`path` has the lines of cpu_time.py."""
    rows = [(float(cpu), float(wall), name) for name, cpu, wall in
            map(str.split, path.read_text(encoding="utf-8").splitlines())]
    if rows:
        print(f"{'part':16}{'CPU':>8}{'wall':>8}")
    for cpu, wall, name in sorted(rows, reverse=True):
        print(f"{name:16}{cpu:6.0f} s{wall:6.0f} s")


def main(logs):
    lines = (logs / "times.txt").read_text(encoding="utf-8").splitlines()
    suites = [(name, float(seconds)) for name, seconds in (line.rsplit(" ", 1) for line in lines)]
    tests, parts = [], []
    for suite, _ in suites:
        results, log = logs / f"{suite}.xml", logs / f"{suite}.log"
        if results.exists():
            tests += [(f"{suite}/{test.get('name')}", float(test.get("time")))
                      for test in xml.etree.ElementTree.parse(results).getroot().iter("testcase")]
        elif log.exists():
            parts += [(f"{suite}/{name}", float(seconds))
                      for name, seconds in PART.findall(log.read_text(encoding="utf-8", errors="replace"))]
    show("builds", [entry for entry in suites if entry[0].endswith("/build")])
    show("longest tests", tests)
    show("longest parts", parts)
    show_cpu(logs / "cpu.txt")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
