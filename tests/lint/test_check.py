#!/usr/bin/env python3
"""Tests of ./check itself, in a tree in which every build and every suite is a stub that records its command line."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
REAL = ("check", "tests/check.sh", "tests/support/cpu_time.py", "tests/support/check_times.py",
        "tests/support/ctest_count.py")
TOOLS = ("apt-get", "cmake", "ctest", "ninja", "npm", "python3", "setarch", "sudo")
# BEHAVIOUR holds further cases for the command line.
STUB = r"""#!/bin/sh
call="${0##*/} $*"
case $0 in */stubs/*) ;; *) call="$0 $*" ;; esac
case $call in
python3*/cpu_time.py* | python3*/check_times.py* | python3*/ctest_count.py*) exec "$REAL_PYTHON" -S "$@" ;;
esac
echo "$call" >>build/calls
eval "case \$call in $BEHAVIOUR esac"
case $call in
ctest*' -N '*) printf '  Test #%s\n' '1: seeds_tier_1..40' '2: seeds_tier_77..77' '3: seeds_fleet_1..30' '4: other' ;;
ctest*) echo '<a><testcase name="a" status="run" time="1"/></a>' >"${call##* }" ;;
python3*/changes.py*) echo 1234567 ;;
*) echo '1 passed, 0 failed' ;;
esac
"""


class Tree(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.text = (ROOT / "tests/check.sh").read_text(encoding="utf-8")
        scripts = {*re.findall(r"(?:tests|deploy)/[\w/]+\.sh", self.text), *(f"stubs/{tool}" for tool in TOOLS),
                   "build/release/bin/millrace", "build/release/bin/millrace-sim", "build/tsan/bin/millrace"}
        for name in (*scripts, *REAL):
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text((ROOT / name).read_text(encoding="utf-8") if name in REAL else STUB, encoding="utf-8")
            path.chmod(0o755)
        (self.root / ".gitignore").write_text("build\n", encoding="utf-8")
        self.environment = {"PATH": f"{self.root}/stubs:{os.environ['PATH']}", "REAL_PYTHON": sys.executable}
        for words in (["init"], ["-c", "user.name=a", "-c", "user.email=a@b", "commit", "--allow-empty", "-ma"]):
            subprocess.run(["git", *words], cwd=self.root, env=self.environment, capture_output=True, check=True)

    def check(self, *words: str, code: int = 0, behaviour: str = "", **variables: str) -> str:
        """Returns the output, and leaves the stubs' command lines in `calls`."""
        (self.root / "build/calls").write_text("", encoding="utf-8")
        with tempfile.TemporaryFile("w+", encoding="utf-8") as output:
            done = subprocess.run(["./check", *words], cwd=self.root, stdout=output, stderr=output, check=False,
                                  env=self.environment | variables | {"BEHAVIOUR": behaviour}, timeout=900)
            output.seek(0)
            text = output.read()
        self.assertEqual(done.returncode, code, text)
        self.calls = (self.root / "build/calls").read_text(encoding="utf-8")
        return text

    def measured(self) -> dict[str, float]:
        lines = (self.root / "build/check/cpu.txt").read_text(encoding="utf-8").splitlines()
        return {name: float(seconds) for name, seconds, _ in map(str.split, lines)}


class Parts(Tree):
    def test_ci_and_long_run_every_part(self) -> None:
        ran = {"start", "fuzz"}  # .ci/run names the first, and fresh_fuzz replaces the second
        for words in ([], ["ci"], ["long"]):
            self.assertRegex(self.check(*words), r"\n\d+ passed, 0 failed\n$")
            ran |= set(self.measured())
        self.assertEqual(set(re.findall(r"(?m)^#   ([a-z]\w+) ", self.text)) - ran, set())

    def test_ci_prints_its_share_and_keeps_the_seeds_that_once_failed(self) -> None:
        share = re.findall(r"CHECK_SHARE=([123]/3) ", self.check("ci"))[0]
        self.assertEqual(self.calls.count(f"--share {share}\n"), 2)
        self.assertIn("-E ^seeds_tier_1..40$|^seeds_fleet_1..30$ ", self.calls)
        self.assertEqual(sum(int(last) - 5 for last in re.findall(r"--seeds 6\.\.(\d+)", self.calls)), 150)
        self.assertIn("--since 1234567", self.calls)

    def test_a_named_suite_is_whole_unless_a_share_is_given(self) -> None:
        self.check("hostile")
        self.assertNotIn("--share", self.calls)
        self.check("hostile", CHECK_SHARE="2/3")
        self.assertIn("--share 2/3", self.calls)

    def test_a_named_part_installs_what_it_needs(self) -> None:
        for part, packages in (("install", "extended"), ("unit", "check"), ("smoke", "basics")):
            self.check(part)
            self.assertEqual(self.calls.splitlines()[0], f"deploy/packages.sh {packages}")

    def test_the_help_is_short_and_the_list_has_the_parts(self) -> None:
        self.assertEqual(re.findall(r"(?m)^  \./check ?(\w*)", self.check("--help")), ["", "quick", "long"])
        self.assertIn("\n  hostile ", self.check("--list"))

    def test_released_is_one_counted_suite(self) -> None:
        output = self.check("released", code=1, behaviour="*released/run.sh*) echo '7 passed, 2 failed'; exit 1 ;;")
        self.assertIn("tests/released/run.sh build/debug/bin\n", self.calls)
        self.assertRegex(output, r"\nreleased +7 passed, 2 failed ")

    def test_a_repeated_failure_keeps_the_end_of_a_long_line(self) -> None:
        output = self.check("hostile", code=1, behaviour=(
            "*hostile/run.sh*) printf 'repeated: %0990d the cause\\n0 passed, 1 failed\\n' 0; exit 1 ;;"))
        self.assertIn("the cause", output.partition("failed: hostile")[2])

    def test_wrong_arguments_are_refused(self) -> None:
        for words in (["nothing"], ["long", "smoke"], ["smoke", "long"]):
            self.check(*words, code=2)
        self.check("fresh_seeds", code=2, CHECK_SEED="x")

    def test_a_part_that_is_killed_fails(self) -> None:
        self.assertIn("failed: hostile ended early", self.check("hostile", code=1, behaviour=(
            "*hostile/run.sh*) kill -9 $(cut -d ' ' -f 4 /proc/$PPID/stat) ;;")))

    def test_a_killed_subshell_fails_its_part(self) -> None:
        self.check("gcc", code=1, behaviour="ctest*) kill -9 $PPID ;;")

    def test_wrong_variables_are_refused(self) -> None:
        for name, value in (("CHECK_SHARE", "9/3"), ("CHECK_SHARE", "2"), ("CHECK_BASE", "orign/main")):
            self.assertIn(name, self.check("lint", code=2, **{name: value}))

    def test_the_cpu_time_of_a_daemon_counts_for_its_part(self) -> None:
        burn = "$REAL_PYTHON -c 'import time\nwhile time.process_time() < 0.5: pass'"
        output = self.check("hostile", behaviour=(
            f"*hostile/run.sh*) pid=$({burn} >/dev/null & echo $!); while kill -0 $pid; do sleep 0.1; done ;;"))
        self.assertGreaterEqual(self.measured()["hostile"], 0.5)
        self.assertRegex(output, r"\nhostile +\d+ s +\d+ s\n")


class Long(Tree):
    def test_resumes_with_what_has_not_passed(self) -> None:
        first = self.check("long", "hostile", "fresh_seeds", "kubernetes", code=1, CHECK_SHARE="1/3", behaviour=(
            "*millrace-sim*tier*) exit 1 ;; *kubernetes/run.sh*) echo '0 passed, 0 failed, 1 skipped'; exit ;;"))
        self.assertIn("passed: hostile\nparts that failed: fresh_seeds\nparts that could not run: kubernetes\n", first)
        self.assertNotIn("--share", self.calls)
        seed = re.findall(r"CHECK_SEED=(\d+)", first)[0]
        second = self.check("long", "hostile", "fresh_seeds", "kubernetes")
        self.assertIn("parts that passed: hostile fresh_seeds kubernetes\n", second)
        self.assertNotIn("hostile/run.sh", self.calls)
        self.assertIn(f"--seeds {seed}..", self.calls)
        self.check("long", "hostile", "fresh_seeds")
        self.assertEqual(self.calls, "")
        self.check("long", "hostile", "fresh_seeds", CHECK_SEED="7")
        self.assertEqual(set(self.measured()), {"basic_packages", "fresh_seeds"})

    def test_a_changed_file_makes_it_begin_again(self) -> None:
        self.check("long", "hostile", behaviour="*hostile/run.sh*) echo a >new ;;")
        (self.root / "new").unlink()
        self.check("long", "hostile")
        self.assertIn("hostile", self.measured())
        shutil.copy(self.root / "check", self.root / "new")
        self.check("long", "hostile")
        self.assertIn("hostile", self.measured())

    def test_only_a_whole_part_is_recorded(self) -> None:
        self.check("long", "hostile", code=1, behaviour="*packages.sh*) exit 1 ;;")
        self.check("long", "hostile", HOSTILE_TESTS="x",
                   behaviour='*hostile/run.sh*) echo "<$HOSTILE_TESTS>" >>build/calls ;;')
        self.assertIn("<>", self.calls)
        (self.root / "tests/hostile/run.sh").chmod(0o644)
        self.check("long", "hostile", code=1)

    def test_a_part_that_could_not_run_fails_unless_it_is_excused(self) -> None:
        skips = "*kubernetes/run.sh*) echo '0 passed, 0 failed, 1 skipped'; exit ;;"
        self.check("long", "kubernetes", code=1, behaviour=skips)
        self.check("long", "kubernetes", behaviour=skips, CHECK_EXCUSED="kubernetes")

    def test_parts_cannot_run_without_their_build(self) -> None:
        self.assertIn("could not run: hostile\n", self.check("long", "hostile", code=1, behaviour="ninja*) exit 1 ;;"))


if __name__ == "__main__":
    unittest.main()
