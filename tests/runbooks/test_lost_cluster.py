"""docs/runbooks/lost-cluster.md: all machines are lost under load, and others take their place."""
import re
import time

from generated import Site
from ledger import PLAIN
from runbook import Runbook
from workload import create_topics

COMMANDS_MAX = 10
STEPS = ('1.', '2.', '3.', '4.', '5.')


def test_lost_cluster(network, workload):
    site = Site(network).start()
    create_topics(site)
    workload.start(site)
    backed_up = time.monotonic_ns()  # the backup must have every record that was sent before
    workload.progress()
    committed = dict(workload.ledger.committed)
    site.run('store', 'backup')
    workload.progress()
    network.cut_power(*site.hosts)
    workload.kill()
    workload.keep(lambda _, record: record.stamp <= backed_up)

    page = Runbook('lost-cluster')
    page.values['orders'] = PLAIN
    assert page.count(*STEPS) <= COMMANDS_MAX
    page.follow('Signs', wait=True)
    network.add('n1.example', 'n2.example', 'n3.example')
    page.values['OLD-ID'] = re.search(r'--restore-from-store (\S+)', page.follow(STEPS[0]))[1]
    page.follow(*STEPS[1:], 'Check')
    page.expect_all_followed()
    site.expect_production_ready()

    workload.compare(site)
    workload.ledger.committed = committed  # the consumer compares the group's restored offsets with these
    workload.start(site)
    workload.stop()
    workload.compare(site)
