"""What Millrace adds to share groups: retry delay, order per key, scheduled delivery, expiry, and fairness. Dead
letters are here too, because Kafka 4.3 lacks them. Times are checked only for being too early."""
import collections
import json
import random
import time

import topics
from cluster import wait_until
from queue_support import ACCEPT, RENEW, Member, Queue, millrace, needs_additions
from suite import HANG_SECONDS, expect, expect_in

SCHEDULED = {'delivery.headers.enable': 'true'}
ORDERED = {'share.ordering': 'key'}


def dead_letter_settings(suite, label):
    """Creates a dead-letter topic, and returns the group settings that use it."""
    name = f'dlq.{suite.tag}-{label}'
    topics.create(suite.cluster, name, configs={'errors.deadletterqueue.group.enable': 'true'})
    return {'errors.deadletterqueue.topic.name': name, 'errors.deadletterqueue.copy.record.enable': 'true'}


def read_dead_letters(suite, settings):
    """{value: (key, headers)}."""
    output = millrace(suite.cluster, 'consume', settings['errors.deadletterqueue.topic.name'], '-e', '-J').stdout
    return {record['payload']: (record['key'], dict(zip(record['headers'][::2], record['headers'][1::2], strict=True)))
            for record in map(json.loads, output.splitlines())}


def expect_key_order(deliveries, keys, per_key):
    """Names are KEY.NUMBER. A consumer that has lost its lock may repeat a record late, so first deliveries count."""
    numbers = collections.defaultdict(list)
    for name in dict.fromkeys(delivery.name for delivery in deliveries):
        key, number = name.split('.')
        numbers[key].append(int(number))
    for key in range(keys):
        expect(f'the order of key {key}', list(range(per_key)), numbers[str(key)])


def retry_delay_doubles(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'backoff', settings={'share.retry.backoff.ms': '400'}) as queue:
        queue.send(['failing:rrra', 'other:a'])
        queue.start('librdkafka')
        queue.await_records(2)
        queue.await_lag(0)
        expect('deliveries', {'failing': [1, 2, 3, 4], 'other': [1]}, queue.counts())
        times = [delivery.time_ms for delivery in queue.deliveries() if delivery.name == 'failing']
        pauses = [later - earlier for earlier, later in zip(times, times[1:], strict=False)]
        expect(f'pauses of {pauses} ms are long enough, less 20 % of jitter', True,
               all(pause >= 0.8 * 400 * 2 ** number for number, pause in enumerate(pauses)))


def scheduled_records_are_never_early(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'scheduled', topic_settings=SCHEDULED) as queue:
        queue.start('go')
        queue.await_members(1)
        began_ms = time.time_ns() // 1_000_000
        queue.send(['tomorrow:a'], '--delay', '1d')
        queue.send(['at:a'], '-H', f'millrace-deliver-at={began_ms + 2000}')
        queue.send(['delayed:a'], '--delay', '1s')
        queue.send(['now:a'])
        queue.await_records(3)
        after = {delivery.name: delivery.time_ms - began_ms for delivery in queue.deliveries()}
        expect('records', ['at', 'delayed', 'now'], sorted(after))
        expect(f'not early: {after}', True, after['at'] >= 2000 and after['delayed'] >= 1000)
        expect('an ordinary consumer', 4, len(millrace(suite.cluster, 'consume', queue.name, '-e').stdout.split()))


def dead_letters_have_their_cause(suite):
    needs_additions(suite.cluster)
    settings = {**dead_letter_settings(suite, 'dead'), 'share.delivery.count.limit': '2'}
    with Queue(suite, 'dead', 1, settings, SCHEDULED) as queue:
        queue.send(['expired:a'], '--ttl', '1ms', '-k', 'key')
        queue.send(['rejected:j', 'failing:r', 'fine:a'], '--ttl', '1h', '-k', 'key', '-H', 'trace=7')
        queue.start('go')
        queue.await_records(3)
        queue.await_lag(0)
        expect('deliveries', {'failing': [1, 2], 'fine': [1], 'rejected': [1]}, queue.counts())
        wait_until('three dead letters', HANG_SECONDS, lambda: len(read_dead_letters(suite, settings)) == 3)
        letters = read_dead_letters(suite, settings)
        key, headers = letters['failing:r']
        expect('key and original header', ('key', '7'), (key, headers['trace']))
        expect('origin', [queue.name, '0', '2', queue.name, '2'], [
            headers['__dlq.errors.' + name] for name in ('topic', 'partition', 'offset', 'group', 'delivery.count')])
        causes = {value: headers['__dlq.errors.message'] for value, (_, headers) in letters.items()}
        expect(f'different causes in {causes}', 3, len(set(causes.values())))
        expect_in('cause', 'expired', causes['expired:a'])


def bad_headers_and_settings_are_refused(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'refused', topic_settings=SCHEDULED) as queue:
        for words, cause in (('-H millrace-delay=soon', 'decimal'), ('-H millrace-ttl=-1', 'decimal'),
                             ('-H millrace-deliver-at', 'decimal'), ('--delay 8d', 'delivery.max.delay.ms'),
                             ('--delay 5s -H millrace-deliver-at=5', 'millrace-delay'),
                             ('--delay 5s --ttl 1s', 'expire before it is due')):
            errors = millrace(suite.cluster, 'produce', queue.name, *words.split(), text='x\n', code=1).stderr
            expect_in(f'error of {words}', 'INVALID_RECORD', errors)
            expect_in(f'cause of {words}', cause, errors)
        expect('stored', '', millrace(suite.cluster, 'consume', queue.name, '-e').stdout)
        for kind, setting in (('group', 'share.ordering=value'), ('group', 'share.retry.backoff.ms=-1'),
                              ('group', 'errors.deadletterqueue.topic.name=__consumer_offsets'),
                              ('topic', 'delivery.max.delay.ms=-1'), ('topic', 'cleanup.policy=compact')):
            errors = millrace(suite.cluster, 'config', 'set', kind, queue.name, setting, code=1).stderr
            expect_in(f'error of {setting}', 'INVALID_CONFIG', errors)
            expect_in(f'cause of {setting}', setting.split('=')[0], errors)


def one_stuck_record_stops_nobody(suite):
    """Kafka would stall 2,000 records after it."""
    needs_additions(suite.cluster)
    with Queue(suite, 'stuck') as queue:
        queue.send([f'{number}:a' for number in range(10_000)])
        stuck = Member(queue)
        expect('held', [[0, 0, 1]], stuck.acquire(1))
        queue.start('go', 2)

        def only_one_is_left():
            stuck.heartbeat()
            expect('error of the renewal', 0, stuck.acknowledge(0, 0, RENEW))
            return queue.lag() == 1
        wait_until('all other records', HANG_SECONDS, only_one_is_left)
        expect('deliveries', {str(number): [1] for number in range(1, 10_000)}, queue.counts())
        expect('error of the late acknowledgement', 0, stuck.acknowledge(0, 0, ACCEPT))
        queue.await_lag(0)


def slow_consumers(suite):
    """Each asks for 500 records and needs 200 ms for one. Four of them could hold all locks of a partition."""
    needs_additions(suite.cluster)
    consumers, records = 300, 20_000
    with Queue(suite, 'slow', 4) as queue:
        queue.start('go', consumers, work_ms=200)
        queue.await_members(consumers)
        queue.send([f'{number} {number}:a' for number in range(records)], '-K', ' ')
        wait_until('work at every consumer', HANG_SECONDS,
                   lambda: len({delivery.consumer for delivery in queue.deliveries()}) == consumers)
        first = {delivery.consumer: index for index, delivery in reversed(list(enumerate(queue.deliveries())))}
        print(f'    the last consumer began after {max(first.values())} of {records} records')


def drill(suite, rounds):
    """Each round kills a worker and a node while records are in flight."""
    needs_additions(suite.cluster)
    suite.cluster.needs_processes()
    keys, per_round, chance = 40, 10, random.Random(suite.tag)
    # A kill can use up a delivery of a record that nobody has seen, so the limit is as high as it may be.
    settings = {**ORDERED, 'share.delivery.count.limit': '10', 'share.retry.backoff.ms': '10'}
    with Queue(suite, 'drill', 3, settings) as queue:
        for client in ('java', 'librdkafka', 'go'):
            queue.start(client, 2, work_ms=2)
        for turn in range(rounds):
            queue.send([f'{key} {key}.{number}:{chance.choice(("a", "a", "a", "ra"))}'
                        for number in range(turn * per_round, (turn + 1) * per_round) for key in range(keys)],
                       '-K', ' ')
            queue.await_records(turn * per_round * keys + chance.randrange(1, 3 * keys))
            node = queue.leader(chance.randrange(3))
            queue.kill_worker(chance.randrange(1, 3))
            suite.cluster.kill('node', node)
            queue.start(chance.choice(('go', 'librdkafka')), 2, work_ms=2)
            suite.cluster.restart('node', node)
        queue.await_records(rounds * per_round * keys)
        queue.await_lag(0)
        deliveries = queue.deliveries()
        expect_key_order(deliveries, keys, rounds * per_round)
        print(f'    {rounds * per_round * keys} records, {len(deliveries)} deliveries')


TESTS = (retry_delay_doubles, scheduled_records_are_never_early, dead_letters_have_their_cause,
         bad_headers_and_settings_are_refused, one_stuck_record_stops_nobody)
