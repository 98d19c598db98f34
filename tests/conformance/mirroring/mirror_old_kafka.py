"""Mirrors of Kafka 2.1, the oldest release that can be a source, and at full scale of 2.8, the first with topic ids."""
from cluster import await_equal
from kafka_broker import OldKafka
from mirror_pair import Pair, hours_ago, numbers, run_common
from suite import expect, expect_in

MAGIC_AT = 16


def old_formats_stop_until_from_skips_them(pair):
    source, target = pair.source, pair.target
    source.create('ancient', configs={'message.format.version': '0.10.2'})
    source.write('ancient', numbers(1, 3), timestamp=hours_ago(3))
    expect('format', 1, source.fetch('ancient', 0, 0)['records'][MAGIC_AT])
    source.configure('ancient', {})

    def write_format_2():
        """The partition learns of its new config some time after the request."""
        offset = source.ends('ancient')[0]
        source.write('ancient', ['probe'], timestamp=hours_ago(3))
        return source.fetch('ancient', 0, offset)['records'][MAGIC_AT]

    await_equal('format', 2, write_format_2)
    first = source.ends('ancient')[0]
    source.write('ancient', ['new'])
    pair.write_link('formats')
    expect_in('advice', 'add it with --from', pair.refusal('add', 'formats', 'ancient'))
    pair.add('formats', 'ancient', '--force')
    status = pair.await_partition('formats', 'ancient', 'stop')
    expect('the stop and its offset', ('old_format', 0), (status['stop'], status['stop_offset']))
    target.millrace('topic', 'delete', 'ancient', '--yes')
    pair.add('formats', 'ancient', '--from', '1h')
    await_equal('batches', source.batches('ancient', 0, first), lambda: target.batches('ancient', 0, first))
    expect('records', [f'{first} new'], target.read('ancient', '%o %s'))


def run(suite):
    for release in ('2.1', '2.8')[:1 + suite.full]:
        with OldKafka(release) as kafka, Pair(kafka, {'bootstrap.servers': kafka.bootstrap}) as pair:
            # Both are fetched from by topic name, so a new topic may show by its records alone.
            run_common(suite, pair, release, ('recreated', 'diverged'))
            suite.test(f'{release}: message format 1 stops a mirror, and --from skips it',
                       old_formats_stop_until_from_skips_them, pair)
