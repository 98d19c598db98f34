"""Runs the commands of a page of docs/runbooks, and compares their output with the page's. README.md has the rules."""
import re
import subprocess
import time

from host import HANG_SECONDS, ROOT, read
from manual import BLOCK, OMITTED, STEP
from suite import Failure, expect
from systemd_machines import HOME, HOST, SSH

# Sizes, durations, ids and numbers of several digits differ between runs, and so does any number in a row of a table.
UNIT = 'm?s|min|B|[KMGT]iB'
VARYING = rf'\b[\d.]+ (?:{UNIT})\b|(?<![\w-])(?=[\w-]*[A-Z])[\w-]{{22}}(?![\w-])|\b\d\d+'
RETRY_SECONDS = 0.5


def shows(shown, printed):
    """Whether a line of the page stands for a printed line."""
    is_row = len(re.split('  +', shown.strip())) > 2
    varying = re.compile(VARYING + (r'|\b\d+\b' if is_row else ''))

    def pattern(part):
        return rf'[\w.,-]+(?: (?:{UNIT}))?'.join(map(re.escape, varying.split(part)))

    parts = ' '.join(shown.split()).split(OMITTED)
    return re.fullmatch('.*'.join(map(pattern, parts)), ' '.join(printed.split())) is not None


class Runbook:
    """`values` maps texts of the page to those of this run, in commands and output. A test may add to it any time."""

    def __init__(self, name):
        sections = re.findall(r'(?ms)^#+ ([^\n]+)\n(.*?)(?=^##+ |\Z)', read(f'{ROOT}/docs/runbooks/{name}.md'))
        self.steps = {heading: steps for heading, text in sections
                      if (steps := STEP.findall(''.join(BLOCK.findall(text))))}
        self.followed = set()
        self.values = {}
        self.commands = 0  # that were run

    def fill(self, text):
        for example, value in self.values.items():
            text = text.replace(example, value)
        return text

    def attempt(self, line, shown):
        """Returns what the command has printed. Fails unless that and its exit code agree with the page."""
        done = subprocess.run(['bash', '-eo', 'pipefail', '-c', SSH + line], env=HOST.environment, cwd=HOME, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=HANG_SECONDS)
        missing = [one for one in shown.splitlines() if one.strip() not in ('', OMITTED)
                   and not any(shows(one, printed) for printed in done.stdout.splitlines())]
        if missing or done.returncode != (1 if '# fails' in line else 0):
            raise Failure(f'$ {line}\nended with {done.returncode} and printed:\n{done.stdout}'
                          + ''.join(f'The page also shows: {one}\n' for one in missing))
        return done.stdout

    def run(self, line, shown, seconds):
        deadline = time.monotonic() + seconds
        while True:
            try:
                return self.attempt(line, shown)
            except Failure:
                if time.monotonic() >= deadline:
                    raise
            time.sleep(RETRY_SECONDS)

    def follow(self, *beginnings, wait=False):
        """Runs the sections whose headings begin with these texts, and returns all that their commands have printed.

        With `wait`, each command is repeated until it agrees with the page. That is only for the signs of a trouble."""
        output = ''
        for beginning in beginnings:
            (heading,) = (heading for heading in self.steps if heading.startswith(beginning))
            for line, shown in self.steps[heading]:
                began = time.monotonic()
                printed = self.run(self.fill(line), self.fill(shown), HANG_SECONDS if wait else 0)
                print(f'$ {self.fill(line)}    # {time.monotonic() - began:.1f} s\n{printed}', end='', flush=True)
                output += printed
                self.commands += 1
            self.followed.add(heading)
        return output

    def expect_all_followed(self):
        expect('sections with commands that were not followed', set(), set(self.steps) - self.followed)
