"""Runs small suites under the harness, and checks what it reports. Needs the programs: see conformance/cluster.py."""
import pathlib
import re
import shutil
import subprocess
import textwrap

import pytest

from harness.outcomes import HANG_SECONDS

PRELUDE = '''
import os, signal, subprocess, pytest
from cluster import Cluster
from ports import cluster_port
from suite import Failure, ServerProcess, Skip

def server(script):
    return ServerProcess(['sh', '-c', script])
'''
CHAIN = '''
def test_part(steps):
    try:
        steps.test('unrelated', int)
        for name in ('first step', 'second step', 'third step'):
            if not steps.test(name, int):
                break
    finally:
        print('cleaned up')
'''


@pytest.fixture
def run(tmp_path):
    """Runs a file with this source, checks the counts, and returns the output. Kept logs move to `tmp_path`."""
    def run_source(source, *options, passed=0, failed=0, skipped=0):
        (tmp_path / 'test_inner.py').write_text(PRELUDE + textwrap.dedent(source))
        done = subprocess.run([pathlib.Path(__file__).with_name('pytest.sh'), tmp_path / 'test_inner.py',
                               f'--confcutdir={tmp_path}', *options],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                              timeout=2 * HANG_SECONDS)
        for folder in set(re.findall('the logs are in (.*)', done.stdout)):
            shutil.move(folder, tmp_path)
        assert done.stdout.endswith(f'\n{passed} passed, {failed} failed, {skipped} skipped\n'), done
        assert (done.returncode != 0) == (failed > 0)
        return done.stdout

    return run_source


def steps_with(result, output):
    return re.findall(rf'(?m)^inner/(.*): {result}', output)


def test_bad_exits_fail_their_steps(run):
    output = run('''
        def test_part(steps):
            steps.error_exits = ['allowed *']
            for name, script in {
                    'clean': 'exit 0', 'error': 'exit 1', 'killed by another': 'kill -KILL $$',
                    'report': 'echo "WARNING: ThreadSanitizer: data race" >&2', 'allowed error': 'exit 1',
                    'allowed leak': 'echo "==1==ERROR: LeakSanitizer: leaks" >&2; exit 1',
                    'allowed crash': '(echo event=crashed; seq -f frame%g 30) >&2; kill -USR1 $$'}.items():
                steps.test(name, lambda: server(script).wait())
            with server('exec sleep 600') as process:
                process.kill()
        ''', passed=2, failed=5)
    assert steps_with('ok', output) == ['clean', 'allowed error']
    assert 'data race' in output and 'SIGUSR1' in output and 'frame1\n' in output


def test_a_node_of_dev_up_that_dies_at_shutdown_fails_and_leaves_its_log(run, tmp_path):
    output = run('''
        @pytest.fixture
        def cluster(tmp_path):
            cluster = Cluster(directory=str(tmp_path))
            cluster.dev('up', '--nodes=2', '--controllers=1', f'--port={cluster_port()}')
            yield cluster
            os.kill(int((tmp_path / 'node-1.pid').read_text().split()[0]), signal.SIGVTALRM)
            cluster.dev('down', '--purge')

        def test_kill(cluster):
            cluster.kill('node', 2)
        ''', passed=1, failed=1)
    assert 'failed at teardown' in output and 'node-1.log) was killed by SIGVTALRM' in output
    assert 'node-2.log' not in output
    assert 'from=node-1' in next(tmp_path.glob('*/*-node-1.log')).read_text()


def test_neither_a_thread_nor_a_remaining_server_hides_a_failure(run):
    output = run('''
        from concurrent.futures import ThreadPoolExecutor

        def test_part(steps):
            script = 'echo "WARNING: ThreadSanitizer: data race" >&2; echo; exec sleep 600'
            ServerProcess(['sh', '-c', script], stdout=subprocess.PIPE).stdout.readline()
            with ThreadPoolExecutor() as pool:
                pool.submit(steps.test, 'in a thread', pytest.fail)
        ''', failed=2)
    assert 'without a result: in a thread' in output and 'data race' in output


def test_a_selected_step_runs_with_those_that_it_depends_on(run):
    output = run(CHAIN, '--parts', 'inner/second_step', '--repeat', '2', passed=4)
    assert steps_with('ok', output) == ['first step', 'second step'] * 2
    assert output.count('cleaned up') == 2


def test_a_chain_runs_up_to_its_step(run):
    assert steps_with('ok', run(CHAIN, '--step', 'first*', '--chain', passed=2)) == ['unrelated', 'first step']


def test_an_unknown_step_fails(run):
    assert 'no step is called' in run(CHAIN, '--step', 'fourth step', passed=3, failed=1)


def test_lanes_report_every_outcome(run):
    output = run('''
        def end_with(error):
            raise error

        @pytest.mark.parts('one', 'two', 'three')
        def test_part(steps, part):
            steps.test('passes', int)
            steps.test('fails', end_with, Failure('wrong'))
            steps.test('is skipped', end_with, Skip('no client'))
            assert part == 'one'
        ''', '-n', '2', '--except', 'three', passed=2, failed=3, skipped=2)
    assert '\none/passes: ok' in output and '\none: failed' in output


def test_a_failure_names_the_lines_that_led_to_it(run):
    output = run('''
        def wait():
            raise Failure('too late')

        def test_part(steps):
            steps.test('waits', lambda: wait())
        ''', failed=1)
    assert re.search(r'\n    at test_inner.py:11, test_inner.py:14\n    too late\n', output)


def test_the_shares_divide_the_parts(run):
    suite = '''
        @pytest.mark.parts('a', 'b', 'c', 'd', 'e', always=['b'])
        def test_part(steps, part):
            steps.test('passes', int)
        '''

    def parts(*options, passed):
        return sorted(re.findall(r'(?m)^(\w)/passes: ok', run(suite, *options, passed=passed)))

    assert parts('--share', '1/2', passed=3) == ['a', 'b', 'd']
    assert parts('--share', '2/2', '-n', '2', passed=3) == ['b', 'c', 'e']
    assert parts('--share', '2/2', '--except', 'a', 'e', passed=2) == ['b', 'c']


def test_an_interrupted_run_cleans_up_and_fails(run):
    assert 'cleaned up' in run('''
        def test_part(steps, request):
            request.addfinalizer(lambda: print('cleaned up'))
            request.addfinalizer(lambda: 1 / 0)
            steps.test('passes', int)
            steps.test('is interrupted', signal.raise_signal, signal.SIGTERM)
        ''', passed=1, failed=1)
