"""Sums up gcov's counters in a build directory and judges them; see coverage.sh, which calls this."""

import json
import subprocess
import sys
from collections import defaultdict
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("storage-node", "controller")
OVERALL_MIN = 85
FILE_MIN = 60


def read_counters(build):
    """Maps each source file to {line: whether it ran}. A header's lines are merged over its users."""
    files = defaultdict(dict)
    notes = [str(path) for folder in FOLDERS for path in (build / folder).rglob("*.gcno")]
    output = subprocess.run(["gcov", "--json-format", "--stdout", *notes], check=True, capture_output=True).stdout
    for unit in map(json.loads, output.splitlines()):
        for file in unit["files"]:
            path = (Path(unit["current_working_directory"]) / file["file"]).resolve()
            if path.exists() and any(path.is_relative_to(ROOT / folder) for folder in FOLDERS):
                lines = files[str(path.relative_to(ROOT))]
                for line in file["lines"]:
                    lines[line["line_number"]] = lines.get(line["line_number"], False) or line["count"] > 0
    return {name: lines for name, lines in files.items() if lines}


def read_reasons():
    text = (ROOT / "tests/sim/coverage_reasons.txt").read_text()
    return [line.split(maxsplit=1) for line in text.splitlines() if line and not line.startswith("#")]


def main(build):
    files = read_counters(build)
    reasons = read_reasons()
    sources = {str(path.relative_to(ROOT)) for folder in FOLDERS for path in (ROOT / folder).rglob("*.c")}
    unexplained = 0
    missed = []
    for name in sorted(sources | files.keys()):
        lines = files.get(name, {})
        ran = sum(lines.values())
        note = ""
        if not lines or ran * 100 < FILE_MIN * len(lines):
            note = next((reason for pattern, reason in reasons if fnmatch(name, pattern)), None)
            unexplained += note is None
            note = "  NO REASON GIVEN" if note is None else f"  ({note})"
        figure = f"{ran * 100 / len(lines):5.1f} % {ran:5} of {len(lines):5}" if lines else f"{'no counters':>22}"
        print(f"{figure}  {name}{note}")
        missed.append(f"{name}: {' '.join(str(number) for number in sorted(lines) if not lines[number])}\n")
    (build / "missed.txt").write_text("".join(missed))
    ran = sum(sum(lines.values()) for lines in files.values())
    total = sum(map(len, files.values()))
    print(f"{ran * 100 / total:5.1f} % {ran:5} of {total:5}  overall; the goal is {OVERALL_MIN} %")
    print(f"{unexplained} files below {FILE_MIN} % have no reason")
    return 0 if ran * 100 >= OVERALL_MIN * total and unexplained == 0 else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
