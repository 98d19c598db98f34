"""Share groups as Apache Kafka has them, with three clients and Kafka's tools. queues_kafka.json has what Kafka 4.3.1
answered to the same programs. queue_clients.py has what each client must do, queue_additions.py what Kafka lacks, and
queue_commands.py the command line."""
import concurrent.futures
import json
import os
import re
import subprocess

import clients
import queue_additions
import queue_clients
import queue_commands
import queue_edges
import queue_handouts
from cluster import wait_until
from queue_support import ACCEPT, REJECT, RELEASE, RENEW, Member, Queue, as_kafka, millrace
from suite import HANG_SECONDS, command, expect

CLIENTS = ('java', 'go', 'librdkafka')
GROUPS = 'org.apache.kafka.tools.consumer.group.ShareGroupCommand'
CONSOLE = 'org.apache.kafka.tools.consumer.ConsoleShareConsumer'
VERIFIABLE = 'org.apache.kafka.tools.VerifiableShareConsumer'
TESTS_AT_ONCE = 6


def first_member(suite):
    """Creates the internal topics. Commands that list groups fail while those have no leaders."""
    with Queue(suite, 'first') as queue:
        queue.send(['x'])
        expect('acquired', [[0, 0, 1]], Member(queue).acquire(1))


def protocol(suite):
    with Queue(suite, 'protocol') as queue:
        queue.send(range(10))
        one, other = Member(queue), Member(queue)
        as_kafka('two members acquire', [one.acquire(4), other.acquire(3)])
        as_kafka("acknowledging another member's record", other.acknowledge(0, 0, ACCEPT))
        as_kafka('acknowledging with an unknown type', one.acknowledge(0, 0, 9))
        as_kafka('acknowledging with too few types', one.acknowledge(0, 2, ACCEPT, ACCEPT))
        as_kafka('acknowledging a reversed range', one.acknowledge(2, 1, ACCEPT))
        as_kafka('a wrong session epoch', one.acknowledge(0, 0, ACCEPT, share_session_epoch=99))
        as_kafka('acknowledging with epoch 0', one.acknowledge(0, 0, ACCEPT, share_session_epoch=0))
        as_kafka('an unknown session', one.acknowledge(0, 0, ACCEPT, member_id='A' * 22))
        as_kafka('renewing', one.acknowledge(0, 0, RENEW))
        as_kafka('a type for each record', one.acknowledge(0, 3, RELEASE, ACCEPT, REJECT, ACCEPT))
        as_kafka('acknowledging twice', one.acknowledge(1, 1, ACCEPT))
        queue.await_lag(7)
        as_kafka('a released record comes first', one.acquire(1))
        other.connection.close()
        acquired = []
        while sum(last - first + 1 for first, last, _ in acquired) < 6:
            acquired += one.acquire(10)
        as_kafka('the records of a closed connection', sorted(
            [offset, count] for first, last, count in acquired for offset in range(first, last + 1)))


def lock_expires(suite):
    with Queue(suite, 'lock', settings={'share.record.lock.duration.ms': '1000'}) as queue:
        queue.send(['x'])
        one, other = Member(queue), Member(queue)
        as_kafka('a lock expires', [one.acquire(1), other.acquire(1), one.acknowledge(0, 0, ACCEPT)])


def read_committed(suite):
    kcat = [clients.needs('kcat', 'kcat'), '-P', '-b', suite.cluster.bootstrap]
    with Queue(suite, 'committed', settings={'share.isolation.level': 'read_committed'}) as queue:
        words = [*kcat, '-t', queue.name, '-X', 'transactional.id=' + queue.name]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as aborted:
            aborted.stdin.write(b'aborted:a\n' * 2000)  # kcat reads its input in blocks
            aborted.stdin.flush()
            wait_until('uncommitted records', HANG_SECONDS, lambda: millrace(
                suite.cluster, 'consume', queue.name, '-e', '-c', '1', '-X', 'isolation.level=read_uncommitted').stdout)
            aborted.kill()
        command(words, HANG_SECONDS, input='committed:a\n')
        queue.send(['plain:a'])
        queue.start('go')
        wait_until('the last record', HANG_SECONDS, lambda: 'plain' in queue.counts())
        as_kafka('read_committed', queue.counts())


def bad_settings(suite):
    for setting in ('share.auto.offset.reset=sometimes', 'share.delivery.count.limit=1', 'share.isolation.level=all',
                    'share.record.lock.duration.ms=1', 'share.session.timeout.ms=1'):
        done = millrace(suite.cluster, 'config', 'set', 'group', 'any', setting, code=1)
        as_kafka(setting, re.search(r'[A-Z_]+ \(\d+\)', done.stderr)[0])


def kafka_tools(suite):
    server = ('--bootstrap-server', suite.cluster.bootstrap)
    runner = clients.ToolRunner()

    def table(*words):
        """The words of each line, without what differs from run to run."""
        output = runner.run(GROUPS, *server, *words)[1].replace(queue.name, 'NAME')
        return [line.split() for line in re.sub(r'\S+:\d+ +\(\d+\)', 'NODE', output).splitlines() if line.strip()]

    try:
        with Queue(suite, 'tools') as queue:
            group = ('--group', queue.name)
            queue.send(range(5))
            output = runner.run(CONSOLE, *server, *group, '--topic', queue.name, '--max-messages', '5',
                                '--formatter-property', 'print.delivery=true')[1]
            as_kafka('console share consumer', output.splitlines())
            queue.send(range(3))
            queue.await_lag(3)
            queue.await_members(0)
            as_kafka('--list --state', [row for row in table('--list', '--state') if row[0] == 'NAME'])
            # Without the start offset, which Kafka stores some time after it has moved.
            as_kafka('--describe', [row[:3] + row[4:] for row in table('--describe', *group)[-2:]])
            as_kafka('--describe --state', table('--describe', '--state', *group))
            as_kafka('--reset-offsets', table('--reset-offsets', *group, '--topic', queue.name, '--to-earliest',
                                              '--execute'))
            output = command([*clients.java('tools'), VERIFIABLE, *server, '--topic', queue.name, '--group-id',
                              queue.name, '--max-messages', '8', '--acknowledgement-mode', 'sync'], HANG_SECONDS)
            events = [json.loads(line) for line in output.splitlines() if line.startswith('{')]
            as_kafka('VerifiableShareConsumer', {name: sum(event['count'] for event in events if event['name'] == name)
                                                 for name in ('records_consumed', 'offsets_acknowledged')})
            queue.await_members(0)
            as_kafka('--delete-offsets', table('--delete-offsets', *group, '--topic', queue.name))
            as_kafka('--delete', table('--delete', *group))
            expect('listed after the deletion', False, ['NAME'] in table('--list'))
    finally:
        runner.stop()


def killed_leader(suite):
    """Every third record is released once. A delivery that the new leader does not know of is repeated."""
    suite.cluster.needs_processes()
    values = [f'{number}:{"a" if number % 3 else "ra"}' for number in range(3000)]
    with Queue(suite, 'leader') as queue:
        queue.start('java', 5, work_ms=1)
        queue.await_members(5)
        queue.send(values[:2000], '-X', 'batch.size=200')
        queue.await_records(300)
        leader = queue.leader()
        suite.cluster.kill('node', leader)
        try:
            queue.send(values[2000:], '-X', 'batch.size=200')
            queue.await_records(len(values))
        finally:
            suite.cluster.restart('node', leader)
        queue.await_lag(0)
        counts = queue.counts()
        expect('released records that did not return', [],
               [number for number in range(0, len(values), 3) if max(counts[str(number)]) < 2])
        queue.stop_workers()


def run(suite):
    suite.cluster.start()
    wanted = [client for client in CLIENTS if client in os.environ.get('CONFORMANCE_CLIENTS', client).split()]
    # Builds the programs before tests run side by side.
    for client in CLIENTS:
        suite.test(f'{client} is there', clients.share_worker, client)
    suite.test('a first member gets a record', first_member, suite)
    tests = [(f'{client}: {test.__name__.replace("_", " ")}', test, client)
             for test in queue_clients.TESTS for client in wanted]
    tests += [(test.__name__.replace('_', ' '), test) for test in (
        kafka_tools, protocol, lock_expires, read_committed, bad_settings, *queue_additions.TESTS,
        *queue_commands.TESTS, *queue_edges.TESTS, *queue_handouts.TESTS)]
    with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
        for name, test, *arguments in tests:
            pool.submit(suite.test, name, test, suite, *arguments)
    for test in queue_edges.TESTS_ALONE:
        suite.test(test.__name__.replace('_', ' '), test, suite)
    suite.test('300 slow consumers on 4 partitions all get work', queue_additions.slow_consumers, suite)
    suite.test('five Java consumers on one partition, through a killed leader', killed_leader, suite)
    if suite.full:
        suite.test('consume does not take a stall for the end',
                   queue_commands.consume_does_not_take_a_stall_for_the_end, suite)
        suite.test('the commands outlast kills', queue_commands.commands_outlast_kills, suite)
    rounds = int(os.environ.get('CONFORMANCE_ROUNDS', '50' if suite.full else '3'))
    suite.test(f'order per key through {rounds} kills of consumers and of nodes', queue_additions.drill, suite, rounds)
