"""The command line of a check, its report and its exit code."""

import argparse
import json
import random
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from .failures import CannotRun, Failed
from .starts import Interruptions
from .workplace import Workplace, keep_profiles_in, unpack, wait_for_ports

EXIT_CODES = "Exit code: 0 all is there, 1 something is missing or has changed, 2 the check could not run."


def argument_parser(description: str, interruptible: bool = True) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, epilog=EXIT_CODES)
    parser.add_argument("binary", metavar="BIN", help="the folder with millrace, millrace-node and millrace-controller")
    parser.add_argument("--accept", metavar="FILE", help="the intended differences, as in tests/released.txt")
    parser.add_argument("--keep", action="store_true", help="do not remove the temporary directory")
    parser.set_defaults(interrupt=False)
    if interruptible:
        parser.add_argument("--interrupt", action="store_true", help="first kill the servers early in several starts")
        parser.add_argument("--seed", type=int, help="of the random delays of --interrupt")
    return parser


def parse_options(parser: argparse.ArgumentParser) -> argparse.Namespace:
    options = parser.parse_args()
    if options.interrupt:
        seed = random.randrange(10**9) if options.seed is None else options.seed
        print(f"to repeat these delays: --interrupt --seed {seed}", flush=True)
        Interruptions.generator = random.Random(seed)
    return options


def accepted(path: str | None) -> set[str]:
    """The differences that a file lists. Each paragraph must begin with a comment that gives their reason."""
    lines, has_reason = set(), False
    for line in map(str.strip, Path(path).read_text().splitlines() if path else ()):
        if not line or line.startswith("#"):
            has_reason = bool(line)
        elif has_reason:
            lines.add(line)
    return lines


def unpack_fixture(folder: Path, work: Path) -> Any:
    """Returns expected.json. A store is copied to `store-alone`, for a restore that sees only the release's objects."""
    keep_profiles_in(work)
    unpack(str(folder / "data.tar.zst"), str(work))
    if (work / "store").exists():
        shutil.copytree(work / "store", work / "store-alone")
    return json.loads((folder / "expected.json").read_text())


def finish(main: Callable[[], int]) -> None:
    try:
        sys.exit(main())
    except Failed as failure:
        print(failure)
        sys.exit(1)
    except (CannotRun, OSError, subprocess.TimeoutExpired) as failure:
        print(f"{Path(sys.argv[0]).name}: could not run: {failure}", file=sys.stderr)
        sys.exit(2)


def run_check(
    description: str,
    differences: Callable[[str, Path], Iterable[str]],
    ports: Iterable[int],
    interruptible: bool = True,
) -> None:
    """Runs `differences` with BIN and an empty directory once the nodes' `ports` are free, reports, and exits."""

    def main() -> int:
        options = parse_options(argument_parser(description, interruptible))
        intended, problems = accepted(options.accept), []
        wait_for_ports(*ports)
        with Workplace(options.keep) as place:
            try:
                for problem in differences(options.binary, Path(place.path)):
                    if problem not in intended:
                        problems.append(problem)
            except Failed as failure:  # cannot be accepted, because the remaining steps have not run
                problems.append(str(failure))
        print(f"{len(problems) or 'no'} difference{'s' if len(problems) != 1 else ''}")
        print(*(f"  {problem}\n" for problem in problems), sep="", end="")
        return 1 if problems else 0

    finish(main)
