"""docs/runbooks/mistake.md: one topic is emptied and another deleted, long before their next periodic backup."""
import re

from generated import Site
from ledger import PARTITIONS, PLAIN, TRANSACTIONAL
from runbook import Runbook
from workload import create_topics

EXAMPLE_TIME = '2027-01-03T14:05:07.124Z'


def test_mistake(network, workload):
    site = Site(network).start()
    create_topics(site)
    workload.start(site)
    workload.progress()
    workload.stop()
    (topic,) = site.json('topic', 'describe', PLAIN, '--offsets')['topics']
    ends = {partition['partition']: partition['end_offset'] for partition in topic['partitions']}
    site.run('topic', 'empty', PLAIN, '--yes')
    site.run('topic', 'delete', TRANSACTIONAL, '--yes')
    site.run('store', 'backup')  # as the next two periodic ones would, which leave no good copy among the newest two
    site.run('store', 'backup')

    page = Runbook('mistake')
    page.values = {'orders': PLAIN, 'payments': TRANSACTIONAL}
    page.follow('Signs', wait=True)
    page.values[EXAMPLE_TIME] = re.search(rf'(?m)^(\S+Z) +{PARTITIONS} +{sum(ends.values())}$', page.follow('2.'))[1]
    page.follow('3.', '4.', 'A deleted topic', 'Check')
    page.expect_all_followed()

    for number, end in ends.items():  # the records were copied back after the old end
        records = workload.ledger.records[PLAIN, number]
        records[:] = [record._replace(offset=record.offset + end) for record in records]
    workload.compare(site)
    workload.start(site)
    workload.stop()
    workload.compare(site)
