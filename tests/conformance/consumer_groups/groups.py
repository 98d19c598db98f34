"""Consumers in groups: they share a topic, commit, stop, and go on where they committed, also after the coordinator was
killed. Then every client as a member: it joins, leaves, crashes, comes back.

The members (clients/member_*, java/Member.java, go/member.go, sarama/) commit each record that they have read. With the
classic protocol their session timeout is SESSION_MS in the environment; with the consumer protocol (KIP-848) it is the
group's config, or else that of NODE_SETTINGS in cluster.py. They print

    A TOPIC/PARTITION...   what they have after a change
    L TOPIC/PARTITION...   what was taken from them; not all clients tell
    R VALUE                a record
    E NAME                 a commit that was refused
"""
import itertools
import json
import os
import signal
import struct
import subprocess

import batch
import clients
import group_answers
import topics
import wire
from cluster import MILLRACE, wait_until
from suite import BUILD, HANG_SECONDS, Failure, command, expect
from trap_support import Topic

PARTITIONS = 4
RECORDS = 100
ANSWER_SECONDS = HANG_SECONDS
# A short session is for a member that will crash. No stall of the machine ends a long one, which is Kafka's default
# maximum for the consumer protocol.
SHORT_SESSION_MS, LONG_SESSION_MS = 6000, 60000
LEAVE_SECONDS = 45  # less than a long session, so that its expiry does not pass for a leave
SET, DELETE = 0, 1  # operations of IncrementalAlterConfigs
CLIENTS = ('kcat', 'librdkafka', 'java', 'go', 'sarama', 'kafka_python', 'aiokafka', 'kafkajs')
ASSIGNORS = {'kcat': ('range',), 'sarama': ('range', 'sticky'), 'kafka_python': ('range',), 'aiokafka': ('roundrobin',),
             'kafkajs': ('own',),
             # "consumer" is no assignor but the protocol where the server assigns.
             'librdkafka': ('range', 'cooperative', 'consumer'), 'java': ('range', 'cooperative', 'consumer'),
             'go': ('range', 'cooperative', 'consumer')}
STEPWISE = ('cooperative', 'consumer')  # only what moves is taken away
# These have this assignor by the same name.
RANGE = ('kcat', 'librdkafka', 'java', 'go', 'sarama', 'kafka_python', 'aiokafka')
BOTH = (('librdkafka', 'consumer'), ('librdkafka', 'range'), ('java', 'consumer'), ('java', 'range'),
        ('go', 'consumer'), ('kafka_python', 'range'))
UNAWARE = ('sarama', 'kafka_python', 'kafkajs')  # no patterns, or a new topic is not noticed, with Kafka neither
NUMBERS = itertools.count(1)
LZ4 = 3


class Consumer:
    """kcat as a member of a group; what it reads goes to a file."""

    def __init__(self, cluster, group, topic, name):
        self.path = os.path.join(BUILD, f'{group}-{name}.txt')
        with open(self.path, 'w', encoding='utf-8') as file:
            self.process = subprocess.Popen(
                [clients.needs('kcat', 'kcat'), '-b', cluster.bootstrap, '-G', group, '-X',
                 'auto.offset.reset=earliest', '-u', topic], stdout=file, stderr=subprocess.DEVNULL)

    def lines(self):
        with open(self.path, encoding='utf-8') as file:
            return file.read().splitlines()

    def stop(self):
        """It commits and leaves."""
        self.process.send_signal(signal.SIGINT)
        self.process.wait(ANSWER_SECONDS)
        return self.lines()


def produce(cluster, topic, values, *words):
    command([clients.needs('kcat', 'kcat'), '-P', '-b', cluster.bootstrap, '-t', topic, '-X', 'partitioner=random',
             *words], 60, input=''.join(f'{value}\n' for value in values))


def commit_start(cluster, name):
    """Commits offset 0 for the group and topic `name`, so that no member has to apply auto.offset.reset. If a rebalance
    overtakes librdkafka's ListOffsets request, it repeats the request later and reads the partition from the start
    again, whatever was committed meanwhile."""
    command([MILLRACE, 'group', 'seek', name, name, '--to', '0', '--yes', '--bootstrap', cluster.bootstrap], 60)


def coordinator(cluster, group):
    """The node that has the group."""
    def ask():
        with wire.Connection(topics.first(cluster.bootstrap)) as connection:
            found = connection.ask('FindCoordinator', key_type=0, coordinator_keys=[group])['coordinators'][0]
        return found if found['error_code'] == 0 else None
    return wait_until(f'a coordinator of {group}', ANSWER_SECONDS, ask)['node_id']


def share_and_go_on(suite):
    cluster = suite.cluster
    name = f'groups-{suite.tag}-share'
    topics.create(cluster, name, PARTITIONS)
    commit_start(cluster, name)
    members = [Consumer(cluster, name, name, number) for number in range(2)]
    sent = 0

    def both_read():
        """The second one may come when the first has begun: records go on coming until both have some."""
        nonlocal sent
        produce(cluster, name, range(sent, sent + RECORDS))
        sent += RECORDS
        return all(member.lines() for member in members)
    wait_until('records at both', ANSWER_SECONDS, both_read)
    wait_until('all records at the two', ANSWER_SECONDS,
               lambda: sum(len(member.lines()) for member in members) >= sent)
    read = [member.stop() for member in members]
    expect('records', sorted(map(str, range(sent))), sorted(read[0] + read[1]))
    if cluster.own or cluster.directory:
        node = coordinator(cluster, name)
        cluster.kill('node', node)
        cluster.restart('node', node)
    produce(cluster, name, range(sent, sent + RECORDS))
    successor = Consumer(cluster, name, name, 2)
    wait_until('the new records', ANSWER_SECONDS, lambda: len(successor.lines()) >= RECORDS)
    expect('records after the kill', sorted(map(str, range(sent, sent + RECORDS))), sorted(successor.stop()))


def librdkafka_compresses(suite):
    """It does so for lz4 only if the server has FindCoordinator: what counts is the codec of the stored batch."""
    with Topic(suite) as topic:
        command([clients.needs('kcat', 'kcat'), '-P', '-b', suite.cluster.bootstrap, '-t', topic.name, '-z', 'lz4'], 60,
                input='a' * 1000 + '\n')
        stored = next(batch.split(topic.fetch(0)['records']))[5]
        expect('codec', LZ4, struct.unpack_from('>h', stored, 21)[0] & 7)


class Member:
    """A process that reads as a member of a group."""

    def __init__(self, suite, client, group, topic, *more, session_ms=LONG_SESSION_MS, records_per_commit=1):
        self.path = os.path.join(BUILD, f'{group}-{client}-{next(NUMBERS)}.txt')
        with open(self.path, 'w', encoding='utf-8') as file:
            self.process = subprocess.Popen([*clients.member(client), suite.cluster.bootstrap, group, topic, *more],
                                            stdout=file, stderr=subprocess.DEVNULL,
                                            env={**os.environ, 'SESSION_MS': str(session_ms),
                                                 'RECORDS_PER_COMMIT': str(records_per_commit)})
        suite.members.append(self)

    def said(self, kind):
        with open(self.path, encoding='utf-8') as file:
            return [line.split()[1:] for line in file if line.startswith(kind) and line.endswith('\n')]

    def history(self):
        """Its output in one line, without topic names and with a record as its bare value."""
        with open(self.path, encoding='utf-8') as file:
            return ' '.join(word[max(word.rfind('/'), 0):] for word in file.read().split() if word != 'R')

    def has(self):
        """What it was assigned last."""
        said = self.said('A')
        return said[-1] if said else []

    def values(self):
        return [words[0] for words in self.said('R')]

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        try:
            self.process.wait(ANSWER_SECONDS)
        except subprocess.TimeoutExpired:
            raise Failure(f'it does not end within {ANSWER_SECONDS} s: {self.path}') from None

    def stop(self):
        """At the end of a test, whatever it is at."""
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


def parts(topic, count):
    return sorted(f'{topic}/{number}' for number in range(count))


def wait_shared(what, members, expected):
    """Each partition has one owner, and each member has some."""
    def shared():
        owned = [member.has() for member in members]
        return all(owned) and sorted(sum(owned, [])) == expected
    try:
        wait_until(what, ANSWER_SECONDS, shared)
    except Failure as failure:
        raise Failure(f'{failure}; they have {[member.has() for member in members]}') from None


def expect_each_once(members, count):
    """Waits for the values from 0 to `count` - 1. A failure shows what each member printed."""
    def values():
        return [value for member in members for value in member.values()]
    wait_until('all is read', ANSWER_SECONDS, lambda: len(values()) >= count)
    if sorted(values()) != sorted(map(str, range(count))):
        raise Failure('\n'.join([f'not each of {count} records was read once', *map(Member.history, members)]))


def member_count(suite, group, assignor):
    request = 'ConsumerGroupDescribe' if assignor == 'consumer' else 'DescribeGroups'
    names = {'group_ids' if assignor == 'consumer' else 'groups': [group]}
    with wire.Connection(topics.first(suite.cluster.bootstrap)) as connection:
        found = connection.ask('FindCoordinator', 3, key=group, key_type=0)
    if found['error_code'] != 0:
        return None
    with wire.Connection(f"{found['host']}:{found['port']}") as connection:
        return len(connection.ask(request, **names)['groups'][0]['members'])


def set_session(cluster, group, session_ms):
    """Sets the session timeout of the consumer protocol; None restores the nodes' default. It applies at the latest
    when the nodes know a topic that is created afterwards."""
    config = {'name': 'consumer.session.timeout.ms', 'config_operation': SET if session_ms else DELETE,
              'value': str(session_ms) if session_ms else None}
    with wire.Connection(topics.first(cluster.bootstrap)) as connection:
        answer = connection.ask('IncrementalAlterConfigs', resources=[
            {'resource_type': group_answers.GROUP, 'resource_name': group, 'configs': [config]}])
    expect('error of setting the session timeout', 0, answer['responses'][0]['error_code'])


def come_and_go(suite, client, assignor):
    """A second member comes and leaves, comes and crashes; everything is read."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-{client}-{assignor}'
    set_session(cluster, name, LONG_SESSION_MS)
    topics.create(cluster, name, PARTITIONS)
    if client in ('kcat', 'librdkafka'):
        commit_start(cluster, name)
    all_parts = parts(name, PARTITIONS)
    first = Member(suite, client, name, name, assignor)
    wait_shared('one has all', [first], all_parts)
    second = Member(suite, client, name, name, assignor)
    wait_shared('two share', [first, second], all_parts)
    if assignor in STEPWISE:
        expect('taken from the first, which goes on with the rest', second.has(), sorted(sum(first.said('L'), [])))
    produce(cluster, name, range(RECORDS))
    wait_until('all is read', ANSWER_SECONDS, lambda: len(first.values() + second.values()) >= RECORDS)
    second.end()
    wait_until('the coordinator to have one member', LEAVE_SECONDS, lambda: member_count(suite, name, assignor) == 1)
    wait_shared('one has all again', [first], all_parts)
    set_session(cluster, name, None)
    third = Member(suite, client, name, name, assignor, session_ms=SHORT_SESSION_MS)
    wait_shared('two share again', [first, third], all_parts)
    third.end(signal.SIGKILL)
    wait_shared('one has all after a crash', [first], all_parts)
    set_session(cluster, name, LONG_SESSION_MS)
    produce(cluster, name, range(RECORDS, 2 * RECORDS))
    expect_each_once([first, second, third], 2 * RECORDS)


def static_restart(suite, client, assignor):
    """A static member that dies and comes back within its session disturbs nobody. With the consumer protocol it has to
    say that it goes for a while: of one that is silent nobody may take the place."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-{client}-{assignor}-static'
    set_session(cluster, name, LONG_SESSION_MS)
    topics.create(cluster, name, PARTITIONS)
    first = Member(suite, client, name, name, assignor, 'one')
    second = Member(suite, client, name, name, assignor, 'two')
    wait_shared('two share', [first, second], parts(name, PARTITIONS))
    generations, had = len(first.said('A')), second.has()
    second.end(signal.SIGTERM if assignor == 'consumer' else signal.SIGKILL)
    successor = Member(suite, client, name, name, assignor, 'two')
    wait_until('it has the same again', ANSWER_SECONDS, lambda: successor.has() == had)
    produce(cluster, name, range(RECORDS))
    wait_until('all is read', ANSWER_SECONDS, lambda: len(first.values() + successor.values()) >= RECORDS)
    expect('assignments of the other', generations, len(first.said('A')))


def pattern(suite, client, assignor):
    """A topic that is made later is read as well."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-{client}-{assignor}-pattern'
    topics.create(cluster, name + '-a', 2)
    member = Member(suite, client, name, f'^{name}-.*', assignor)
    wait_shared('it has the first topic', [member], parts(name + '-a', 2))
    topics.create(cluster, name + '-b', 2)
    wait_shared('it has both', [member], parts(name + '-a', 2) + parts(name + '-b', 2))


def mixed(suite):
    """One member of each client, in one group."""
    name = f'groups-{suite.tag}-mixed'
    topics.create(suite.cluster, name, len(RANGE))
    members = [Member(suite, client, name, name, 'range') for client in RANGE]
    wait_shared('all share', members, parts(name, len(RANGE)))


def mixed_protocols(suite):
    """Members of both protocols share a topic and read all of it."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-both'
    set_session(cluster, name, LONG_SESSION_MS)
    topics.create(cluster, name, len(BOTH))
    commit_start(cluster, name)
    members = [Member(suite, client, name, name, assignor) for client, assignor in BOTH]
    wait_shared('all share', members, parts(name, len(BOTH)))
    produce(cluster, name, range(RECORDS))
    expect_each_once(members, RECORDS)


def command_line(suite):
    """The commands for groups say what is so."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-commands'

    def group(*words):
        return json.loads(command([MILLRACE, 'group', *words, '--bootstrap', cluster.bootstrap, '-o', 'json'], 60))

    topics.create(cluster, name, 1)
    produce(cluster, name, range(RECORDS))
    moved = group('seek', name, name, '--to', '10', '--yes')['partitions'][0]
    expect('seek', (-1, 10), (moved['from'], moved['to']))
    moved = group('seek', name, name, '--to', '-5', '--dry-run')['partitions'][0]
    expect('seek --dry-run', (10, RECORDS - 5, RECORDS - 15), (moved['from'], moved['to'], moved['dropped']))
    behind = group('lag', name)['groups'][0]
    expect('lag', (10, RECORDS, RECORDS - 10), (behind['committed'], behind['end_offset'], behind['lag']))
    expect('a time that is known', True, behind['lag_ms'] > 0)
    expect('ls', ['Empty'], [row['state'] for row in group('ls')['groups'] if row['name'] == name])
    for count in (RECORDS - 10, 0):
        lines = command([MILLRACE, 'consume', name, '--group', name, '-e', '-q', '--bootstrap', cluster.bootstrap], 60)
        expect('records of a member', count, len(lines.splitlines()))
    command([MILLRACE, 'group', 'delete', name, '--yes', '--bootstrap', cluster.bootstrap], 60)
    expect('ls afterwards', [], [row for row in group('ls')['groups'] if row['name'] == name])


def offsets_go_with_their_topic(suite):
    """Programs that read the log of the groups themselves see that soon."""
    cluster, name = suite.cluster, f'groups-{suite.tag}-gone'

    def taken_back():
        lines = command([MILLRACE, 'consume', '__consumer_offsets', '--from', 'beginning', '-e', '-q', '-f',
                         '%k %S\\n', '--bootstrap', cluster.bootstrap], 60, errors='replace')
        return [line for line in lines.splitlines() if line.count(name) == 2 and line.endswith(' -1')]

    topics.create(cluster, name, 1)
    produce(cluster, name, range(RECORDS))
    command([MILLRACE, 'group', 'seek', name, name, '--to', '10', '--yes', '--bootstrap', cluster.bootstrap], 60)
    expect('before', [], taken_back())
    topics.delete(cluster, name)
    wait_until('the offset is taken back', ANSWER_SECONDS, taken_back)


def ended(suite, test, *arguments):
    """Runs a test and ends the members that it has left."""
    suite.members = []
    try:
        test(suite, *arguments)
    finally:
        for member in suite.members:
            member.stop()


def one_client(suite, client):
    protocols = ('range', 'consumer') if 'consumer' in ASSIGNORS[client] else ('range',)
    for assignor in ASSIGNORS[client]:
        suite.test(f'{client} {assignor}: comes and goes', ended, suite, come_and_go, client, assignor)
    for assignor in protocols:
        # franz-go does not say that a static member goes: its place is taken until its session ends.
        if client != 'kafkajs' and (client, assignor) != ('go', 'consumer'):
            suite.test(f'{client} {assignor}: a static member restarts', ended, suite, static_restart, client, assignor)
        if client not in UNAWARE:
            suite.test(f'{client} {assignor}: a pattern', ended, suite, pattern, client, assignor)


def run(suite):
    suite.test('two share a topic, and go on after a kill', share_and_go_on, suite)
    suite.test('lz4 of librdkafka is stored as lz4', librdkafka_compresses, suite)
    suite.test('millrace group', command_line, suite)
    suite.test('offsets go with their topic', offsets_go_with_their_topic, suite)
    suite.test('answers to odd requests', group_answers.answers, suite)
    suite.test("a group's settings are held to the nodes' limits", group_answers.limits, suite)
    wanted = os.environ.get('CONFORMANCE_CLIENTS', '').split() or CLIENTS
    for client in CLIENTS:
        if client in wanted:
            one_client(suite, client)
    if set(RANGE) <= set(wanted):
        suite.test('one of each client in a group', ended, suite, mixed)
    if {client for client, _ in BOTH} <= set(wanted):
        suite.test('both protocols in a group', ended, suite, mixed_protocols)
