"""docs/runbooks/failover.md: the first cluster loses its power under load, and later takes over again."""
import time

from generated import Site
from host import write
from ledger import QUEUE
from runbook import Runbook
from systemd_machines import HOME
from workload import create_topics


def test_failover(network, workload):
    def queue_configs(site):
        return site.json('config', 'get', 'group', QUEUE)['configs']

    primary = Site(network).start()
    standby = Site(network, 'standby', 'standby', 's').start()
    for site in (primary, standby):
        site.run('store', 'backup')  # a topic cannot be tiered until the store is marked
    create_topics(primary)
    write(f'{HOME}/shop.password', 'secret of the shop\n')
    primary.run('user', 'create', 'shop', '--password-file', 'shop.password')
    configs = queue_configs(primary)
    page = Runbook('failover')
    workload.start(primary)
    page.follow('Before')

    workload.progress()
    verified = time.monotonic_ns()
    workload.progress()
    workload.compare(standby)
    network.cut_power(*primary.hosts)
    workload.kill()
    # A failover may lose the records and group offsets that were not copied yet.
    workload.keep(lambda _, record: record.stamp <= verified)
    workload.ledger.committed.clear()
    page.follow('Signs', wait=True)
    page.follow('1.')
    assert queue_configs(standby) == configs
    workload.start(standby)
    workload.compare(standby)

    network.boot(*primary.hosts)
    page.follow('3.')
    workload.stop()
    page.follow('4.')
    workload.start(primary)
    page.follow('5.', 'Check')
    workload.progress()
    for site in (primary, standby):
        workload.compare(site)
        assert queue_configs(site) == configs
    workload.stop()
    page.expect_all_followed()
