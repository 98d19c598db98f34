"""Where a copy, an export or a tombstone could give a wrong result. Each step gets the `Site` of topic_copy.py."""
import base64
import json
import signal
import zlib

from cluster import wait_until
from suite import HANG_SECONDS, expect, expect_in

COMPACT = ('-c', 'cleanup.policy=compact')
CRC = '-Xpartitioner=consistent_random'


def fill(site, topic, value, *words, count=100):
    site.run('produce', topic, '-K:', *words, input=''.join(f'k{n}:{value}\n' for n in range(count)))


def places(site, topic):
    return {tuple(line.split()) for line in site.run('consume', topic, '-f%k %p\\n', '-e', '-q').splitlines()}


def by_crc(count, partitions):
    return {(f'k{n}', str(zlib.crc32(f'k{n}'.encode()) % partitions)) for n in range(count)}


def large_records_show_their_partitioner(site):
    for partitions in (2, 3):
        topic = f'large-{partitions}'
        site.run('topic', 'create', topic, '-p', str(partitions), *COMPACT)
        fill(site, topic, 'v' * 300_000, CRC, count=30)
        site.run('topic', 'copy', topic, topic + '-copy', '-p', '5')
        expect('places of the copy', by_crc(30, 5), places(site, topic + '-copy'))
        site.run('produce', topic, '-K:', input='k30:new\n')
        fill(site, topic, '', '-Z', count=30)
        expect('places of the tombstones', by_crc(31, partitions), places(site, topic))
    site.run('quota', 'set', 'client-id:slow', 'fetch=100KB/s')
    site.run('topic', 'create', 'unread', '-p', '3')
    fill(site, 'unread', 'v' * 900_000, CRC, count=30)
    site.says(1, 'could not be read', 'produce', 'unread', '-K:', '-Z', '-Xclient.id=slow', '--timeout=2', given='k29:')


def a_partition_is_not_guessed(site):
    site.run('topic', 'create', 'table', '-p', '3', *COMPACT)
    site.run('topic', 'create', 'stream', '-p', '3')
    for topic in ('table', 'stream'):
        fill(site, topic, 'old', CRC, count=2000)
        site.run('topic', 'grow', topic, '-p', '6', '--yes')
        site.says(1, '-X partitioner=', 'produce', topic, '-K:', '-Z', given='k1000:\n')
        expect('records after the refusal', 2000, site.count(topic))
    site.says(1, '-X partitioner=', 'produce', 'table', '-k', 'k1000', given='new')
    site.says(0, 'warning', 'produce', 'stream', '-k', 'k1000', given='new')
    site.run('produce', 'table', '-k', 'k1000', CRC, input='new')
    # One key fits several partitioners, but the next one has no earlier records to miss.
    site.run('topic', 'create', 'young', '-p', '2', *COMPACT)
    for number in range(6):
        site.run('produce', 'young', '-k', f'k{number}', input='v\n' * 200)
    site.run('topic', 'create', 'single', 'nothing', '-p', '1')
    site.run('topic', 'copy', 'nothing', 'nothing-6', '-p', '6')
    for topic in ('single', 'nothing'):
        fill(site, topic, 'v')
        site.says(1, '--partitioner', 'topic', 'copy', topic, topic + '-6', '-p', '6')
        site.run('topic', 'copy', topic, topic + '-6', '-p', '6', '--partitioner', 'consistent_random')
        expect('places of the copy', by_crc(100, 6), places(site, topic + '-6'))


def deleted_records_fail_a_copy_and_an_export(site):
    words = ('topic', 'copy', 'trimmed', 'partial')
    site.run('topic', 'create', 'trimmed', '-p', '1')
    fill(site, 'trimmed', 'v')
    site.run(*words)
    fill(site, 'trimmed', 'v' * 10_000)
    site.run('topic', 'trim', 'trimmed', '--before', '150', '--yes')
    for _ in range(2):
        expect('lost', 50, json.loads(site.says(1, '--accept-loss', *words, '--output=json').stdout)['lost'])
    site.run(*words, '--accept-loss')
    expect('lost after the consent', 0, site.json(*words)['lost'])
    fill(site, 'trimmed', 'v' * 10_000, '-Xbatch.size=1')
    with site.running('consume', 'trimmed', '--exit', '-Xmax.partition.fetch.bytes=20000') as export:
        export.stdout.readline()  # the full pipe holds the export back
        site.run('topic', 'trim', 'trimmed', '--before', '290', '--yes')
        expect_in('the error', 'the output is incomplete', export.stdout.read())
        expect('the exit code', 1, export.wait(HANG_SECONDS))


def a_search_must_fit(site):
    site.run('topic', 'create', 'plans', '-p', '1', *COMPACT)
    site.run('topic', 'create', 'events', '-p', '1')
    for topic in ('plans', 'events'):
        site.write(topic, *({'key': {'id': n}, 'value': {'plan': plan}} for plan in ('free', 'paid') for n in (7, 17)))
    for search in (('--where', 'plan = free'), ('--contains', 'free'), ('--header', 'a')):
        site.says(1, 'plans is compacted', 'topic', 'copy', 'plans', 'chosen', *search)
        site.says(1, 'plans is compacted', 'topic', 'copy', 'events', 'plans', '--overwrite', *search)
        site.says(1, 'chosen is compacted', 'topic', 'copy', 'events', 'chosen', *COMPACT, *search)
    for where, cause in (('key != "17"', 'does not fit'), ('key.idd != 17', 'has the field key.idd')):
        site.says(1, cause, 'topic', 'copy', 'plans', 'chosen', '--where', where)
    expect('a target after the refusals', False, 'chosen' in site.run('topic', 'ls'))
    expect('copied', 2, site.json('topic', 'copy', 'plans', 'chosen', '--where', 'key.id != 17')['copied'])


def later_runs_keep_the_first_decision(site):
    site.run('topic', 'create', 'base', '-p', '3')
    fill(site, 'base', 'old', CRC)
    same = ('topic', 'copy', 'base', 'same')
    wider = ('topic', 'copy', 'base', 'wider', '-p', '6', '-c', 'segment.ms=1d')
    for words in (same, wider, wider, wider[:4]):
        site.run(*words)
    site.says(1, '--partitioner differs', *same, '--partitioner', 'murmur2_random')
    site.says(1, '--partitioner differs', *wider, '--partitioner', 'murmur2_random')
    site.says(1, 'topic set', *same, '-c', 'retention.ms=-1')
    site.says(1, 'leave out --partitions', *same, '-p', '4')
    site.run('topic', 'grow', 'base', '-p', '6', '--yes')
    fill(site, 'base', 'new')
    site.says(1, 'keeps each record', *same)
    site.run(*wider)
    expect('places after the source has grown', by_crc(100, 6), places(site, 'wider'))
    site.run('topic', 'grow', 'wider', '-p', '7', '--yes')
    site.says(1, 'wider has grown', *wider[:4])


def an_overwrite_can_be_repeated(site):
    site.run('topic', 'create', 'good', 'hurt', '-p', '1', *COMPACT)
    fill(site, 'good', 'v', count=2)
    for _ in range(2):
        fill(site, 'hurt', '', '-Z', count=2)
        site.run('topic', 'copy', 'good', 'hurt', '--overwrite', '-k', 'k1')
        expect('the last record', 'v', site.records('hurt', '-k', 'k1')[-1]['payload'])


def every_run_keeps_timestamps(site):
    for topic, setting, value in (('stamped', 'type', 'LogAppendTime'), ('recent', 'before.max.ms', '60000')):
        name = 'message.timestamp.' + setting
        site.run('topic', 'create', topic, '-p', '2', '-c', 'retention.ms=-1')
        for at in (1000, 2000):
            site.write(topic, *({'value': n, 'partition': n, 'timestamp': 1_600_000_000_000 + at} for n in (0, 1)))
            site.run('topic', 'copy', topic, topic + '-2', '-c', f'{name}={value}')
            expect('the setting', True, site.setting(topic + '-2', name) in (value, '1m'))
        expect('timestamps', *(sorted(row['ts'] for row in site.records(each)) for each in (topic, topic + '-2')))


def a_removed_tombstone_is_noticed(site):
    words = ('topic', 'copy', 'brief', 'lasting', '-c', 'delete.retention.ms=1d')
    site.run('topic', 'create', 'brief', '-p', '1', '-r', '1', *COMPACT, '-c', 'delete.retention.ms=1',
             '-c', 'max.compaction.lag.ms=100', '-c', 'segment.ms=100')
    for value in ('old', 'new'):
        fill(site, 'brief', value, count=2)
        site.run(*words)
    fill(site, 'brief', '', '-Z', count=1)

    def is_purged():
        site.run('produce', 'brief', '-k', 'other', input='v')
        return not site.records('brief', '-k', 'k0')

    wait_until('the removal of the tombstone', HANG_SECONDS, is_purged)
    site.says(1, 'may have removed tombstones', *words)
    site.run(*words, '--accept-loss')
    site.run('topic', 'create', 'expiring', '-p', '1', '-c', 'retention.ms=1h')
    site.says(1, 'cleanup.policy=compact', 'topic', 'copy', 'brief', 'expiring')


def a_refused_first_batch_leaves_no_gap(site):
    values = ['x' * 200_000] + [f'{n:010000}' for n in range(100)]
    words = ('topic', 'copy', 'roomy', 'tight', '--append', '--timeout=5')
    site.run('topic', 'create', 'roomy', 'tight', '-p', '1')
    site.run('topic', 'set', 'tight', 'max.message.bytes=100000')
    site.run('produce', 'roomy', input='\n'.join(values))
    site.run('produce', 'tight', input='former')  # an empty partition accepts only the sequence 0
    site.says(1, 'the copy is incomplete', *words)
    expect('records after the refusal', 1, site.count('tight'))
    site.run('topic', 'set', 'tight', 'max.message.bytes=1000000')
    site.run(*words)
    expect('equal records', True, ['former', *values] == site.run('consume', 'tight', '-e', '-q').split())


def each_record_keeps_its_compression(site):
    site.run('topic', 'create', 'packed', '-p', '1')
    site.run('produce', 'packed', '-z', 'gzip', '-Xmax.request.size=4000000', input='x' * 3_000_000)
    site.run('produce', 'packed', input='a\nb\n')
    expect('copied', 3, site.json('topic', 'copy', 'packed', 'packed-2')['copied'])


def unknown_schema_ids_need_consent(site):
    words = ('topic', 'copy', 'foreign', 'foreign', '--to-profile', 'other')
    site.run('topic', 'create', 'foreign', '-p', '1')
    site.write('foreign', {'value': 'plain'}, {'value': {'base64': base64.b64encode(b'\0\0\0\0\x63payload').decode()}})
    expect_in('the hint', '--registry', site.says(1, '--keep-schema-ids', *words).stderr)
    site.run(*words, '--keep-schema-ids')
    expect('records', 2, site.other.count('foreign'))
    site.says(1, 'have kept the schema ids', *words)


def an_interrupted_copy_says_how_to_continue(site):
    site.run('topic', 'create', 'long', '-p', '1')
    fill(site, 'long', 'v' * 50_000)
    site.run('quota', 'set', 'client-id:paced', 'produce=100KB/s')
    with site.running('topic', 'copy', 'long', 'long-2', '-Xclient.id=paced') as process:
        wait_until('the first records', HANG_SECONDS, lambda: site.count('long-2') > 0)
        process.send_signal(signal.SIGINT)
        expect_in('the hint', 'repeat the command', process.stdout.read())
    site.says(2, 'use topic copy', 'topic', 'rename', 'long', 'short')
    site.says(0, 'no controller was checked', 'node', 'restart-check', '1', '--ignore-unavoidable')


STEPS = (large_records_show_their_partitioner, a_partition_is_not_guessed, deleted_records_fail_a_copy_and_an_export,
         a_search_must_fit, later_runs_keep_the_first_decision, an_overwrite_can_be_repeated,
         every_run_keeps_timestamps, a_removed_tombstone_is_noticed, a_refused_first_batch_leaves_no_gap,
         each_record_keeps_its_compression, unknown_schema_ids_need_consent, an_interrupted_copy_says_how_to_continue)
