#!/usr/bin/env python3
"""Other people's checkers over the code that is new: clang-tidy, ruff, mypy, shellcheck, actionlint and tsc.

    tests/lint/tools.py BUILD [FILE...]     all new files, or only these (then old ones too)
    tests/lint/tools.py BUILD --since BASE  the new files that differ from a commit, and an includer of each such header

BUILD is a build folder: its compile_commands.json says how C is compiled, and the generated headers must be there. The
files that tools-before.txt names are older than these checks. Types are checked outside tests/. Ends with
`N passed, N failed`: a C file or a script is one test, and so are all files of a language that are checked together.
"""
import collections
import concurrent.futures
import dataclasses
import os
import re
import shutil
import subprocess
import sys

from changes import changed_files, git

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BEFORE = os.path.join(HERE, "tools-before.txt")
HIDDEN = (".ci", ".github")
SKIPPED = ("build", "__pycache__", "node_modules", "target")
# It has its own compiler and linter: ./check console.
CONSOLE = "controller/console/web/"
SECONDS_MAX = 300


@dataclasses.dataclass(frozen=True)
class Checker:
    """`command` is given the files; `alone`: each file in a run of its own."""

    command: list[str]
    files: list[str]
    alone: bool = False

    def runs(self):
        if self.alone:
            return [(self.command, [file]) for file in self.files]
        return [(self.command, self.files)] if self.files else []


def all_files():
    for folder, names, files in os.walk(ROOT):
        names[:] = sorted(name for name in names if (name[0] != "." or name in HIDDEN) and name not in SKIPPED)
        for name in sorted(files):
            yield os.path.relpath(os.path.join(folder, name), ROOT)


def new_files():
    with open(BEFORE, encoding="utf-8") as file:
        before = {line.strip() for line in file if not line.startswith("#")}
    return [path for path in all_files() if path not in before]


def affected(files, changed):
    """Those of `files` that are among `changed`, and for each changed header one that includes it directly."""
    includers = collections.defaultdict(list)
    for path in files:
        if path.endswith((".c", ".cc")):
            with open(os.path.join(ROOT, path), encoding="utf-8") as file:
                for header in re.findall(r'(?m)^#include "([^"]+)"', file.read()):
                    includers[header].append(path)
    chosen = set(changed)
    for header in sorted(changed):
        if includers[header] and chosen.isdisjoint(includers[header]):
            chosen.add(includers[header][0])
    return [path for path in files if path in chosen]


def is_shell(path):
    if path.endswith(".sh"):
        return True
    if "." in os.path.basename(path):
        return False
    with open(os.path.join(ROOT, path), "rb") as file:
        return re.match(rb"#!\s*/(usr/)?bin/(env )?(ba|da)?sh\b", file.read(40)) is not None


def checkers(build, files):
    """What runs over which of the files. A header is checked through the C files that include it."""
    outside = [path for path in files if not path.startswith("tests/")]
    headers = "|".join(re.escape(path) for path in files if path.endswith((".h", ".hh"))) or "-"
    tidy = ["clang-tidy-22", "--quiet", "--config-file=.clang-tidy", "-p", build, f"--header-filter=/({headers})$"]
    return [
        Checker(tidy, [path for path in outside if path.endswith((".c", ".cc"))], alone=True),
        # The analyzer does not know that an assertion of cmocka that fails does not return.
        Checker([*tidy, "--checks=-clang-analyzer-*"],
                [path for path in files if path.endswith(".c") and path not in outside], alone=True),
        Checker(["shellcheck"], [path for path in files if is_shell(path)], alone=True),
        Checker(["actionlint"], [path for path in files if path.startswith(".github/workflows/")]),
        Checker(["ruff", "check", "--no-cache", "--quiet"], [path for path in files if path.endswith(".py")]),
        Checker(["mypy", "--strict", "--cache-dir=/dev/null", "--follow-imports=silent", "--scripts-are-modules",
                 "--explicit-package-bases", "--no-error-summary"],
                [path for path in outside if path.endswith(".py")]),
        Checker(["tsc", "--noEmit", "--allowJs", "--checkJs", "--strict", "--target", "es2022", "--moduleResolution",
                 "node"],
                [path for path in outside if path.endswith((".js", ".mjs")) and not path.startswith(CONSOLE)]),
    ]


def find_tool(name):
    """Where deploy/packages.sh has put it, or the system's."""
    own = os.pathsep.join(os.path.join(ROOT, "build", folder, "bin") for folder in ("tools", "actionlint"))
    return shutil.which(name, path=own) or shutil.which(name)


def run(command, files):
    """What is wrong, or nothing."""
    tool = find_tool(command[0])
    if tool is None:
        return f"{command[0]} is missing: deploy/packages.sh extended installs it\n"
    try:
        done = subprocess.run([tool, *command[1:], *files], cwd=ROOT, capture_output=True, text=True, check=False,
                              timeout=SECONDS_MAX)
    except subprocess.TimeoutExpired:
        return f"{command[0]} has not ended after {SECONDS_MAX} seconds: {' '.join(files)}\n"
    return "" if done.returncode == 0 else done.stdout + done.stderr


def main(arguments):
    if not arguments:
        print(__doc__.strip(), file=sys.stderr)
        return 2
    build = os.path.abspath(arguments[0])
    if arguments[1:2] == ["--since"] and len(arguments) == 3:
        if not git("rev-parse", "--verify", arguments[2] + "^{commit}"):
            sys.exit(f"tools.py: {arguments[2]} is not a commit")
        files = affected(new_files(), set(changed_files(arguments[2])))
    else:
        files = [os.path.relpath(path, ROOT) for path in arguments[1:]] or new_files()
    runs = [one for checker in checkers(build, files) for one in checker.runs()]
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for wrong in pool.map(lambda one: run(*one), runs):
            if wrong:
                print(wrong.replace(ROOT + "/", ""), end="")
                failed += 1
    print(f"{len(runs) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
