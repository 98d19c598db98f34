"""What the parts of the suites share. A part is a module with `run(suite)`; its tests call `suite.test` with a name and
a function, which raises Failure to fail. See tests/harness/README.md."""
import os
import subprocess
import sys

# Benchmarks and scripts import the parts' modules without pytest, so those take the harness from here.
sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from harness.outcomes import HANG_SECONDS, Failure, Skip  # noqa: E402, F401
from harness.servers import WATCH, ServerProcess  # noqa: E402, F401

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.join(ROOT, 'build', 'conformance')
OUTPUT_SHOWN = 2000

# The folders of the parts. Their modules are imported by file name, once this module has been imported.
SUBJECTS = ('command_line', 'consumer_groups', 'documentation', 'ecosystem', 'mirroring', 'protocol', 'record_schemas',
            'replication', 'security', 'share_groups', 'tiered_storage', 'web_api')
sys.path += [os.path.join(HERE, subject) for subject in SUBJECTS]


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
