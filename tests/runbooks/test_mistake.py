"""docs/runbooks/mistake.md: one topic is emptied and another deleted, long before their next periodic backup."""
import re

from generated import Site
from ledger import PARTITIONS, PLAIN, TRANSACTIONAL
from runbook import Runbook
from workload import create_topics

EXAMPLE_REMOVAL = 'empty-20270103T140507.124Z'


def end_offsets(site):
    (topic,) = site.json('topic', 'describe', PLAIN, '--offsets')['topics']
    return {partition['partition']: partition['end_offset'] for partition in topic['partitions']}


def test_mistake(network, workload):
    site = Site(network).start()
    create_topics(site)
    workload.start(site)
    workload.progress()
    workload.stop()
    count = sum(end_offsets(site).values())
    for _ in range(3):  # as a faulty script would
        site.run('topic', 'empty', PLAIN, '--yes')
        site.run('produce', PLAIN, input='wrong\n')
    site.run('topic', 'empty', PLAIN, '--yes')
    site.run('topic', 'delete', TRANSACTIONAL, '--yes')
    ends = end_offsets(site)

    page = Runbook('mistake')
    page.values = {'orders': PLAIN, 'payments': TRANSACTIONAL}
    page.follow('Signs', wait=True)
    removals = page.follow('2.')
    first = re.search(rf'(?m)^(empty-\S+) +{PARTITIONS} +{count} ', removals)
    assert first, f'no removal has all {count} records:\n{removals}'
    page.values[EXAMPLE_REMOVAL] = first[1]
    page.follow('3.', '4.', 'A deleted topic', 'Check')
    page.expect_all_followed()

    for number, end in ends.items():  # the records were copied back after the old end
        records = workload.ledger.records[PLAIN, number]
        records[:] = [record._replace(offset=record.offset + end) for record in records]
    workload.compare(site)
    workload.start(site)
    workload.stop()
    workload.compare(site)
