#!/usr/bin/env python3
"""The manual pages and completions: every command and flag of the table is in them, and the shells take them. And who
builds Millrace is told of the same packages everywhere.

    tests/install/test_manual.py BUILD

BUILD is a build folder with bin/millrace and pages/. The shells are the real ones.
"""
import json
import os
import pty
import re
import select
import subprocess
import sys
import tempfile
import time
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(sys.argv.pop(1) if len(sys.argv) > 1 else "build/release")
PAGES = os.path.join(BUILD, "pages")
BIN = os.path.join(BUILD, "bin")
NAMES = ["millrace.1", "millrace.properties.5", "millrace-controller.8", "millrace-node.8"]


def run(*command, **more):
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:  # fish creates its folders there
        environment = dict(os.environ, PATH=f"{BIN}:{os.environ['PATH']}", HOME=home, TERM="dumb")
        return subprocess.run(command, capture_output=True, text=True, check=True, env=environment, timeout=120,
                              **more).stdout


def table():
    return json.loads(run("millrace", "--help-json"))


def flags(options):
    for option in options:
        yield "--" + option["name"]
        if option["letter"]:
            yield "-" + option["letter"]


class Manual(unittest.TestCase):
    def page(self, name):
        # As a terminal shows it, without bold and with all words of a paragraph in one line.
        text = run("mandoc", "-T", "ascii", "-O", "width=1000", os.path.join(PAGES, name))
        return re.sub(r".\x08", "", text)

    def test_lint(self):
        for name in NAMES:
            found = subprocess.run(["mandoc", "-T", "lint", "-W", "style", os.path.join(PAGES, name)],
                                   capture_output=True, text=True, check=False).stdout
            # It looks for the pages that are named in this system's folders.
            self.assertEqual([line for line in found.splitlines() if "referenced manual not found" not in line], [])

    def test_commands(self):
        sections = re.split(r"\n(?=   \S)", self.page("millrace.1"))
        for command in table()["commands"]:
            with self.subTest(command["name"]):
                section = next(text for text in sections if text.startswith(f"   {command['name']}\n"))
                self.assertIn(command["summary"], section)
                for flag in flags(command["options"]):
                    self.assertRegex(section, rf"(?m)^ +(-\S.*, )?{re.escape(flag)}\b")
                for example in command["examples"]:
                    self.assertIn("millrace " + example["line"], section)

    def test_general_options(self):
        for flag in flags(table()["global_options"]):
            self.assertRegex(self.page("millrace.1").split("COMMANDS")[0], rf"(?m)^ +(-\S.*, )?{re.escape(flag)}\b")

    def test_servers(self):
        for name in ("controller", "node"):
            page = self.page(f"millrace-{name}.8")
            for flag in re.findall(r"--[a-z-]+", run(f"millrace-{name}", "--help")):
                self.assertIn(flag, page)

    def test_settings(self):
        page = self.page("millrace.properties.5")
        for name in ("controller", "node"):
            known = run(f"millrace-{name}", "--set", "node.id=1", "--set", "controller.quorum.voters=1@localhost:1",
                        "--check-config")
            for key in re.findall(r"(?m)^([a-z][a-z.]+)=", known):
                self.assertRegex(page, rf"(?m)^ +{re.escape(key)}$")


class Completions(unittest.TestCase):
    def bash(self, words):
        """What bash does when Tab is pressed behind the last of the words."""
        return f"COMP_WORDS=({' '.join(words)}); COMP_CWORD={len(words) - 1}; _millrace; echo ${{COMPREPLY[@]}}"

    def test_bash(self):
        lines = []
        for command in table()["commands"]:
            lines.append(self.bash(["millrace", *command["name"].split(), "-"]))
        text = run("bash", "-c", f"source {PAGES}/millrace.bash; complete -p millrace >&2\n" + "\n".join(lines))
        for command, offered in zip(table()["commands"], text.splitlines(), strict=True):
            self.assertLessEqual(set(flags(command["options"])) | {"--help", "--timeout"}, set(offered.split()))

    def test_bash_values(self):
        cases = {"millrace topic cr": "create", "millrace -o js": "json", "millrace consume x --compression = z": "",
                 "millrace produce x --compression = z": "zstd", "millrace dev kill n": "node"}
        for line, expected in cases.items():
            script = f"source {PAGES}/millrace.bash; {self.bash(line.split())}"
            self.assertEqual(run("bash", "-c", script).strip(), expected, line)

    def test_fish(self):
        for command in table()["commands"]:
            offered = run("fish", "--no-config", "-c",
                          f"source {PAGES}/millrace.fish; complete -C 'millrace {command['name']} --'")
            names = {line.split("\t")[0] for line in offered.splitlines()}
            long = {flag for flag in flags(command["options"]) if flag.startswith("--")}
            self.assertLessEqual(long | {"--help"}, names, command["name"])

    def test_zsh(self):
        """Typed in a terminal: what cannot mean anything else is put in by the first Tab."""
        shell = Terminal("zsh", "-f", "-i")
        self.addCleanup(shell.close)
        shell.say(f"PS1='ready> '; path=({BIN} $path); fpath=({PAGES} $fpath); autoload -Uz compinit; compinit -u -D\n")
        shell.say("unsetopt beep list_beep; echo $((40 + 2)) is loaded\n")
        shell.expect("42 is loaded")
        for typed, expected in {"topic cr": "topic create ", "topic create --part": "--partitions",
                                "consume x --key-d": "--key-delimiter", "produce x --compression=zs": "=zstd",
                                "-o js": "-o json ", "config get clu": "get cluster "}.items():
            shell.say(f"millrace {typed}\t")
            shell.expect(expected)
            shell.say("\x15")

    def test_zsh_has_all(self):
        with open(os.path.join(PAGES, "_millrace"), encoding="utf-8") as file:
            text = file.read()
        run("zsh", "-n", os.path.join(PAGES, "_millrace"))
        for command in table()["commands"]:
            part = text.split(f"\n    '{command['name']}')", 1)[1].split(";;", 1)[0]
            for flag in flags(command["options"]):
                self.assertRegex(part, rf"[{{,'*]{re.escape(flag)}[=+,}}']")


class Packages(unittest.TestCase):
    def test_all_lists_are_the_same(self):
        def read(name):
            with open(os.path.join(ROOT, name), encoding="utf-8") as file:
                return file.read()

        script = " ".join(re.findall(r'(?m)^build="(?:\$build )?(.*)"$', read("deploy/packages.sh"))).split()
        page = read("docs/installation.md")
        manual = re.search(r"sudo apt install (gcc (?:.*\\\n)*.*)", page)[1].replace("\\\n", "").split()
        control = re.findall(r"(?m)^ ([a-z0-9-]+).*,?$", read("deploy/debian/control").split("Standards-Version")[0])
        # cmake's own default is make; a Debian package's build has gcc and make anyway, and no toolchain to fetch.
        self.assertEqual(set(script) - {"ninja-build"}, set(manual))
        self.assertEqual(set(script) - {"gcc", "make", "ca-certificates", "python3-venv"},
                         set(control) - {"debhelper-compat"})


class Unit(unittest.TestCase):
    def test_the_filter_allows_the_system_calls_of_the_servers(self):
        """Judged by the C library's functions that the servers import and that are named like a system call."""
        def expand(name):
            if not name.startswith("@"):
                return {name}
            words = [line.strip() for line in run("systemd-analyze", "syscall-filter", name).splitlines()[1:]]
            return {call for word in words if word and not word.startswith("#") for call in expand(word)}

        with open(os.path.join(ROOT, "deploy/systemd/server.service.in"), encoding="utf-8") as file:
            names = re.search(r"(?m)^SystemCallFilter=(.*)$", file.read())[1].split()
        forbidden = expand("@known") - {call for name in names for call in expand(name)}
        forbidden -= {"gethostname", "getpagesize", "syscall"}  # system calls on other architectures only
        for server in ("millrace-node", "millrace-controller"):
            imported = set(re.findall(r" U (\w+)", run("nm", "-D", os.path.join(BIN, server))))
            self.assertIn("fdatasync", imported)
            self.assertEqual(imported & forbidden, set(), server)


class Terminal:
    """A program that believes to be used by somebody."""

    def __init__(self, *command):
        self.home = tempfile.TemporaryDirectory()
        self.pid, self.descriptor = pty.fork()
        if self.pid == 0:
            os.chdir(self.home.name)
            os.execvpe(command[0], command, {"PATH": os.environ["PATH"], "HOME": self.home.name, "TERM": "dumb"})
        self.seen = ""

    def say(self, text):
        os.write(self.descriptor, text.encode())

    def expect(self, text):
        """Reads until `text` has come, and forgets what came before it."""
        deadline = time.monotonic() + 60
        while text not in self.seen:
            if not select.select([self.descriptor], [], [], max(0, deadline - time.monotonic()))[0]:
                raise AssertionError(f"no {text!r} in {self.seen!r}")
            self.seen += os.read(self.descriptor, 4096).decode(errors="replace").replace("\x08", "")
        self.seen = self.seen.split(text, 1)[1]

    def close(self):
        os.close(self.descriptor)
        os.waitpid(self.pid, 0)
        self.home.cleanup()


if __name__ == "__main__":
    unittest.main()
