#!/usr/bin/env python3
"""Counts what a ctest run did, from its JUnit file: prints `PASSED FAILED SKIPPED`, then names the tests that
failed or were skipped, one line for each program.

    tests/support/ctest_count.py FILE

A cmocka program counts with its test cases, anything else as one.
"""
import re
import sys
import xml.etree.ElementTree


def cases(output, word):
    return sum(int(number) for number in re.findall(rf"\[  {word} +\] (\d+) test\(s\)", output))


def names(output, word):
    return ", ".join(dict.fromkeys(re.findall(rf"^\[  {word} +\] ([a-z]\w+)", output, re.MULTILINE)))


def main(path):
    counts = {"passed": 0, "failed": 0, "skipped": 0}
    lines = []
    for test in xml.etree.ElementTree.parse(path).getroot().iter("testcase"):
        output = test.findtext("system-out") or ""
        status = test.get("status")
        if status == "run":
            counts["passed"] += cases(output, "PASSED") or 1
            counts["skipped"] += cases(output, "SKIPPED")
            if names(output, "SKIPPED"):
                lines.append(f"skipped: {test.get('name')}: {names(output, 'SKIPPED')}")
        elif status == "fail":
            counts["passed"] += cases(output, "PASSED")
            counts["failed"] += cases(output, "FAILED") or 1
            lines.append(f"failed: {test.get('name')}: {names(output, 'FAILED') or 'see its output'}")
        else:
            counts["skipped"] += 1
            lines.append(f"skipped: {test.get('name')}")
    print(counts["passed"], counts["failed"], counts["skipped"])
    print("\n".join(lines))


if __name__ == "__main__":
    main(sys.argv[1])
