"""The fixtures of the runbooks' tests."""
import pathlib

import pytest
import stores
from generated import Network
from harness.servers import REPORT
from host import GATEWAY, ROOT
from suite import expect
from systemd_machines import HOME, HOST
from workload import Workload


@pytest.fixture
def network(request):
    """The harness cannot watch servers under systemd, so their logs are searched for crashes, and always kept."""
    stores.HOST = GATEWAY
    with stores.Minio(HOST.work, tls=True) as store:
        network = Network(store)
        yield network
        logs = network.remove()
    folder = pathlib.Path(ROOT, 'build', 'logs', f'runbooks-{request.node.name}')
    folder.mkdir(parents=True, exist_ok=True)
    for name, log in logs.items():
        (folder / f'{name}.log').write_text(log, encoding='utf-8')
    expect(f'crashes in {folder}', [], [name for name, log in logs.items() if REPORT.search(log)])


@pytest.fixture
def workload(network):
    """The applications of tests/ordinary with their ledger, not started yet."""
    workload = Workload(HOME)
    yield workload
    workload.kill()
