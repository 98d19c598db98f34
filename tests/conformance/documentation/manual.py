"""Runs the `console` blocks of the README and the manual, each page in one shell and on a new local cluster.

docs/contributing.md#change-the-manual has the rules for such blocks."""
import collections
import os
import pathlib
import re
import shlex
import tempfile
from concurrent.futures import ThreadPoolExecutor

import clients
import manual_files
import ports
from cluster import MILLRACE, UP_SECONDS
from schema_commands import REGISTRY_OFFSET
from serializers import python_client
from suite import HANG_SECONDS, ROOT, Failure, command, expect
from tokens import TOKEN_COMMAND

BLOCK = re.compile(r'(?ms)^```console\n(.*?)^```')
STEP = re.compile(r'(?m)^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)')  # a command and its output
FILE = re.compile(r'(?ms)[Ss]ave this as `([\w.]+)`.*?^```\w*\n(.*?)^```')
ADDRESS = re.compile(r'(?:127\.0\.0\.1|localhost):(\d+)')
VARYING = re.compile(r'\d{8}T[\d.]+Z|'
                     r'\b[\d.]+ (?:m?s|B|[KMGT]iB)\b|\S+(?=/data/node-)')
DEFAULT_PORT = 9092
SECOND_PORT = 19092  # of a page's second cluster, which has one node
TOKEN_TOOL = 'kafka-delegation-tokens.sh'
UP = 'millrace dev up'
OMITTED = '...'
CLUSTERS = 3  # at once: most of a page's time is the wait for its cluster to stop


def comparable(output):
    """Counts the lines, without what differs between runs: durations, sizes, folders and the numbers in tables."""
    lines = (VARYING.sub('#', line.strip()) for line in output.splitlines())
    return collections.Counter(' '.join(re.sub(r'\d+', '#', line).split()) if '  ' in line else line
                               for line in lines if line)


def check_step(line, shown, printed, code):
    expected, got = comparable(shown), comparable(printed)
    partial = expected.pop(OMITTED, 0) or not expected
    if int(code) != (1 if '# fails' in line else 0) or not (expected <= got if partial else expected == got):
        raise Failure(f'$ {line}\nended with {code} and printed:\n{printed}The page shows:\n{shown}')


def with_ports(text, port):
    """The page for a cluster at `port`, and for a second cluster at a free port."""
    parts = [ADDRESS.sub(lambda found: f'127.0.0.1:{int(found[1]) - DEFAULT_PORT + port}', part)
             for part in text.split(str(SECOND_PORT))]
    return str(ports.reserve(ports.CLUSTER_PORTS, ports.MEMBER_OFFSETS)).join(parts) if len(parts) > 1 else parts[0]


def check_page(text, port):
    text = with_ports(text, port)
    steps = STEP.findall(''.join(BLOCK.findall(text)))
    up = steps.pop(0)[0] if UP in steps[0][0] else UP
    script = ''.join(f'{line}\nprintf "\\f%d\\f" $?\n' for line, _ in steps)
    if TOKEN_TOOL in script:
        script = script.replace(TOKEN_TOOL, shlex.join([*clients.java('tools'), TOKEN_COMMAND]))
    programs = [MILLRACE, python_client()[0]] if 'python3' in script else [MILLRACE]
    path = os.pathsep.join([*(os.path.dirname(os.path.abspath(one)) for one in programs), os.environ['PATH']])
    with tempfile.TemporaryDirectory(prefix='millrace-manual-') as home:
        for name, contents in FILE.findall(text):
            pathlib.Path(home, name).write_text(contents, encoding='utf-8')
        # None of the caller's profiles or variables may lead a command to another cluster.
        options = {'cwd': home, 'env': {'HOME': home, 'PATH': path}, 'input': ''}
        try:
            command(['bash', '-c', up.replace(UP, f'{UP} --port {port}')], UP_SECONDS, **options)
            output = command(['bash', '-o', 'pipefail', '-c', 'exec 2>&1\n' + script], HANG_SECONDS, **options)
        finally:
            for node in list(pathlib.Path(home).glob('*/node-1.properties')):
                command(['millrace', 'dev', 'down', '--purge', '--dir', str(node.parent)], UP_SECONDS, **options)
    for step, result in zip(steps, re.findall(r'([^\f]*)\f(\d+)\f', output), strict=True):
        check_step(*step, *result)


def check_pages(suite, pages):
    port = ports.reserve(ports.CLUSTER_PORTS, [member * ports.MEMBER_STEP + offset for member in range(3)
                                               for offset in (*ports.MEMBER_OFFSETS, REGISTRY_OFFSET)])
    for page in pages:
        suite.test(page.name, check_page, page.read_text(encoding='utf-8'), port)


def run(suite):
    root = pathlib.Path(ROOT)
    pages = [page for page in [root / 'README.md', *sorted(root.glob('docs/*.md'))]
             if BLOCK.search(page.read_text(encoding='utf-8'))]
    expect('pages with examples', True, bool(pages))
    with ThreadPoolExecutor(CLUSTERS) as pool:
        list(pool.map(lambda first: check_pages(suite, pages[first::CLUSTERS]), range(CLUSTERS)))
    manual_files.run(suite)
