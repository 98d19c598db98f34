"""Both servers report a fatal signal in the format of their log. tests/unit/crash has the kinds of crashes."""
import json
import os
import resource
import signal

import pytest
from cluster import MILLRACE, wait_until
from harness.servers import WATCH
from ports import cluster_port
from suite import HANG_SECONDS, Failure, ServerProcess


@pytest.mark.parametrize('role', ['node', 'controller'])
def test_a_server_logs_its_stack_and_dies_of_the_signal(tmp_path, role):
    port, log = cluster_port(), tmp_path / 'server.log'
    own = {'node': f'node.id=1\nlisteners=PLAINTEXT://127.0.0.1:{port}\nlog.dirs',
           'controller': f'node.id=9\nlisteners=CONTROLLER://127.0.0.1:{port + 1}\nmetadata.log.dir'}
    (tmp_path / 'config').write_text(f'controller.quorum.voters=9@127.0.0.1:{port + 1}\nhttp.port=0\nlog.format=json\n'
                                     f'{own[role]}={tmp_path}/data\n')
    with log.open('w') as stderr:
        server = ServerProcess([f'{MILLRACE}-{role}', '--config', tmp_path / 'config'], stderr=stderr)
    resource.prlimit(server.pid, resource.RLIMIT_CORE, (0, 0))
    wait_until('a line in the log', HANG_SECONDS, log.read_text)
    server.send_signal(signal.SIGABRT)
    assert server.wait(HANG_SECONDS) == -signal.SIGABRT
    with pytest.raises(Failure, match='stack_frame'):
        WATCH.check()

    lines = [json.loads(line) for line in log.read_text().splitlines()]
    [report] = [line for line in lines if line['event'] == 'crashed']
    assert (report['from'], report['cause']) == (lines[0]['from'], f'sent by process {os.getpid()}')
    outermost = 'main' if report['thread_id'] == server.pid else 'run_prepared_thread'
    assert outermost in [line['function'] for line in lines if line['event'] == 'stack_frame']
