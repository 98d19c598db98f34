#!/usr/bin/env python3
"""Runs the parts of the conformance suite: see run.sh. A part is a module with `run(suite)`; its tests call
`suite.test` with a name and a function, which raises Failure to fail."""
import importlib
import os
import random
import signal
import subprocess
import sys
import threading
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.join(ROOT, 'build', 'conformance')
# The dump comes last: it reads what all the others left, and what was recovered.
PARTS = ('schemas', 'roundtrip', 'tools', 'traps', 'changes', 'groups', 'group_tools', 'group_kills', 'transactions',
         'drills', 'replicas', 'replica_tools', 'commands', 'group_commands', 'health', 'apps', 'mirrors', 'logins',
         'store_backups', 'registry', 'schema_commands',
         'topic_undelete', 'record_commands', 'validation', 'queues', 'oauth', 'secure', 'acl_commands', 'principals',
         'access', 'tokens', 'quotas', 'audit', 'https', 'http_api', 'http_api_access', 'http_api_schema', 'upgrade',
         'quorum', 'restores', 'power_failure', 'serializers', 'mirror_commands', 'mirror_switch', 'tiering',
         'operations', 'balance', 'mirror_kafka', 'mirror_old_kafka', 'tiering_s3', 'examples', 'manual', 'dump')
OUTPUT_SHOWN = 2000
FAILURE_LINES_REPEATED = 25
# The limit of a wait for something that must happen. Only a hang reaches it, however busy the machine is.
HANG_SECONDS = 120


class Failure(Exception):
    """A test's finding."""


class Skip(Exception):
    """Why a test cannot be done here."""


def expect(what, expected, got):
    if expected != got:
        raise Failure(f'{what}: expected {expected!r}, got {got!r}')


def expect_in(what, part, text):
    if part not in text:
        raise Failure(f'{what}: expected {part!r} in {text[-OUTPUT_SHOWN:]!r}')


def command(words, seconds, **options):
    """Runs a command and returns its output; a code other than 0 is a failure that shows the output's end."""
    try:
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=seconds,
                              check=False, **options)
    except subprocess.TimeoutExpired as error:
        text = (error.stderr or b'').decode(errors='replace')[-OUTPUT_SHOWN:]
        raise Failure(f'no end within {seconds} s: {" ".join(words)}\n{text}') from None
    if done.returncode != 0:
        raise Failure(f'ended with {done.returncode}: {" ".join(words)}\n{(done.stdout + done.stderr)[-OUTPUT_SHOWN:]}')
    return done.stdout


class Suite:
    def __init__(self, full):
        self.full = full
        self.lock = threading.Lock()  # tests may run side by side
        self.passed = self.failed = self.skipped = 0
        self.failures = []  # what was printed for each failed test
        self.part = ''
        self.cluster = None
        self.tag = f'{random.SystemRandom().randrange(1000000):06d}'  # keeps names apart from those of other runs

    def test(self, name, function, *arguments):
        """True if it passed."""
        begin = time.monotonic()
        result, why = 'ok', ''
        try:
            function(*arguments)
        except Skip as skip:
            result, why = 'skipped', f': {skip}'
        except Failure as failure:
            result, why = 'failed', f'\n{failure}'
        except Exception:  # pylint: disable=broad-except
            result, why = 'failed', f'\n{traceback.format_exc()}'
        with self.lock:
            self.passed += result == 'ok'
            self.failed += result == 'failed'
            self.skipped += result == 'skipped'
            text = f'{self.part}/{name}: {result} ({time.monotonic() - begin:.1f} s)' + why.replace('\n', '\n    ')
            if result == 'failed':
                self.failures.append(text)
            print(text, flush=True)
        return result == 'ok'

    def run(self, part):
        """One part; its own line tells how it went as a whole."""
        self.part = part
        before = self.failed
        begin = time.monotonic()
        try:
            importlib.import_module(part).run(self)
        except (Exception, Skip):  # pylint: disable=broad-except
            self.failures.append(f'{part}: {traceback.format_exc()}')
            print(self.failures[-1])
            self.failed += 1
        print(f'{part}: {"ok" if self.failed == before else "failed"} ({time.monotonic() - begin:.1f} s)', flush=True)

    def repeat_failures(self):
        """./check shows only the end of the output, so the failures are printed again there."""
        for failure in self.failures:
            lines = failure.splitlines()
            print('\n'.join(['repeated: ' + lines[0], *lines[1:][-FAILURE_LINES_REPEATED:]]))


def main():
    sys.path.insert(0, HERE)
    sys.path.insert(0, os.path.join(HERE, 'clients'))
    # The parts import this module by its name: they and this program have to mean the same classes.
    sys.modules['suite'] = sys.modules['__main__']
    import cluster  # pylint: disable=import-outside-toplevel
    import lanes  # pylint: disable=import-outside-toplevel
    excluded = sys.argv[2:] if sys.argv[1:2] == ['--except'] else None
    for part in sys.argv[1:] if excluded is None else excluded:
        if part not in PARTS:
            sys.exit(f'run.sh: there is no part {part}; there are: {" ".join(PARTS)}')
    parts = (sys.argv[1:] or PARTS) if excluded is None else [part for part in PARTS if part not in excluded]
    os.makedirs(BUILD, exist_ok=True)
    if lanes.wanted():
        sys.exit(lanes.run_all())
    suite = Suite(os.environ.get('CONFORMANCE_SCALE', 'small') == 'full')
    suite.cluster = cluster.Cluster(os.environ.get('BOOTSTRAP'), os.environ.get('CONFORMANCE_DIR'))
    # Told to stop, it still stops its cluster and says how far it came.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    # A shell's background job ignores SIGINT, and so would the clients that tests stop with it.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        for part in lanes.claim(parts, suite.cluster):
            suite.run(part)
    except (SystemExit, KeyboardInterrupt):
        print(f'{suite.part}: stopped from outside')
        suite.failed += 1
    finally:
        suite.cluster.stop(keep=bool(os.environ.get('CONFORMANCE_KEEP')))
    suite.repeat_failures()
    print(f'{suite.passed} passed, {suite.failed} failed, {suite.skipped} skipped')
    sys.exit(1 if suite.failed or not suite.passed else 0)


if __name__ == '__main__':
    main()
