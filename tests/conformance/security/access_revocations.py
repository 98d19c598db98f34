"""Rights that change while a fetch session or a subscription by regular expression is open."""
import time

import wire
from access_world import LONG_MS, TOPIC_AUTHORIZATION_FAILED, acl
from cluster import wait_until
from suite import HANG_SECONDS, expect

FETCH_SESSION_ID_NOT_FOUND = 70
# Less than the minute after which a coordinator matches its patterns again in any case.
REVOCATION_SECONDS = 45
# Large sessions that wait for at least 10 ms take another path through the node.
SUBSCRIBING_WAIT_MS = 20
# Sessions belong to an event loop, and connections are spread over the loops.
STRANGERS = 16


class Session:
    """A fetch session of the user `exact` on a new topic, in which all partitions wait at offset 1."""

    def __init__(self, world, name, partitions, version):
        self.world, self.version, self.epoch, self.session_id = world, version, 0, 0
        self.rights = [acl(user, 'Read Topic', name) for user in ('exact', 'wildcard')]
        world.create_topic(name, partitions)
        world.produce(name, partitions)
        world.set_acls(self.rights)
        self.fetch([{'topic': name, 'topic_id': world.ids[name], 'partitions': [
            {'partition': index, 'fetch_offset': 1, 'partition_max_bytes': 1000} for index in range(partitions)]}])
        expect('a session was created', True, self.session_id != 0)
        expect('partitions with news', [], self.fetch())

    def fetch(self, topics=()):
        """(partition, error code, whether it has records) for each partition of the response."""
        response = self.world.ask('exact', 'node', 'Fetch', self.version, session_id=self.session_id,
                                  session_epoch=self.epoch, max_wait_ms=SUBSCRIBING_WAIT_MS, topics=list(topics))
        expect('error of the session', 0, response['error_code'])
        self.session_id, self.epoch = response['session_id'], self.epoch + 1
        return sorted((partition['partition_index'], partition['error_code'], bool(partition['records']))
                      for topic in response['responses'] for partition in topic['partitions'])

    def collect(self, partitions):
        """The first result of each partition. A large session spreads them over several responses."""
        results = {}

        def complete():
            for result in self.fetch():
                results.setdefault(result[0], result)
            return len(results) == partitions

        wait_until('a result for each partition', REVOCATION_SECONDS, complete)
        return sorted(results.values())


def revocation_reaches_a_session(world, partitions, version):
    name = f'm-session-{partitions}-{version}'
    session = Session(world, name, partitions, version)
    world.set_acls([])
    world.produce(name, partitions)
    for attempt in ('first', 'second'):
        expect(f'the {attempt} fetch after the revocation',
               [(index, TOPIC_AUTHORIZATION_FAILED, False) for index in range(partitions)],
               session.collect(partitions))
    world.set_acls(session.rights)
    expect('after the right is granted again', [(index, 0, True) for index in range(partitions)],
           session.collect(partitions))


def a_session_has_an_owner(world, partitions):
    name = f'm-owned-{partitions}'
    session = Session(world, name, partitions, 12)
    world.produce(name, partitions)
    for user in ('none', 'wildcard'):
        for _ in range(STRANGERS):
            with world.connect(user) as connection:
                response = connection.ask('Fetch', 12, session_id=session.session_id, session_epoch=session.epoch)
                expect(f'the response to {user}', (FETCH_SESSION_ID_NOT_FOUND, []),
                       (response['error_code'], response['responses']))
                connection.ask('Fetch', 12, session_id=session.session_id, session_epoch=-1)  # asks to close it
    expect("the owner's next fetch", [(index, 0, True) for index in range(partitions)],
           session.collect(partitions))


def revocation_reaches_a_pattern(world):
    """In the end another user, who may see no topic, has the patterns matched and leaves."""
    member = {'group_id': 'm-pattern', 'member_id': 'member', 'member_epoch': 0, 'rebalance_timeout_ms': LONG_MS,
              'subscribed_topic_regex': 'm-pattern-.*', 'topic_partitions': []}

    def assigned():
        response = world.ask('exact', 'node', 'ConsumerGroupHeartbeat', 1, **member)
        expect('error of the heartbeat', 0, response['error_code'])
        member['member_epoch'] = response['member_epoch']
        member.update(response['assignment'] or {})
        ids = [topic['topic_id'] for topic in member['topic_partitions']]
        return ''.join(letter for letter in 'abc' if world.ids[f'm-pattern-{letter}'] in ids)

    for letter in 'abc':
        world.create_topic(f'm-pattern-{letter}')
    for allowed in ('ab', 'a', 'ac'):
        world.set_acls([acl('exact', 'Read Group', 'm-pattern'),
                        *(acl('exact', 'Read Topic', f'm-pattern-{letter}') for letter in allowed)])
        wait_until(f'an assignment of the topics {allowed}', REVOCATION_SECONDS,
                   lambda allowed=allowed: assigned() == allowed)
    world.set_acls([*(acl(user, 'Read Group', 'm-pattern') for user in ('exact', 'wildcard')),
                    acl('exact', 'Read Topic', 'm-pattern-b')])
    time.sleep(1.1)  # a group's patterns are matched at most once a second
    for epoch in (0, -1):
        visitor = member | {'member_id': 'visitor', 'member_epoch': epoch, 'topic_partitions': None if epoch else []}
        expect('error of the visitor', 0,
               world.ask('wildcard', 'node', 'ConsumerGroupHeartbeat', 1, **visitor)['error_code'])
    wait_until("the visitor's rights to apply", REVOCATION_SECONDS, lambda: assigned() == '')
    wait_until('the assignment to return', HANG_SECONDS, lambda: assigned() == 'b')


def run(suite, world):
    # From 32 partitions on, a session is served by another path.
    for partitions in (2, 40):
        for version in (7, wire.newest('Fetch')):
            suite.test(f'a revocation reaches a fetch session of {partitions} partitions, v{version}',
                       revocation_reaches_a_session, world, partitions, version)
        suite.test(f'a fetch session of {partitions} partitions has an owner', a_session_has_an_owner, world,
                   partitions)
    suite.test('a revocation reaches a pattern subscription', revocation_reaches_a_pattern, world)
