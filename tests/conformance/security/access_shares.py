"""Share sessions of several users: rights that are revoked while a ShareFetch waits, and a node's limit of sessions."""
from typing import Any

from access_world import LONG_MS, TOPIC_AUTHORIZATION_FAILED, World, acl, errors, poll
from suite import expect

GROUP_AUTHORIZATION_FAILED, SHARE_SESSION_LIMIT_REACHED = 30, 133
SESSIONS_MAX = 2000  # the default of group.share.max.share.sessions
FETCH = {'min_bytes': 1, 'max_records': 1, 'batch_size': 1}


def acquired(response: dict[str, Any]) -> list[tuple[int, int]]:
    """The first offset and the delivery count of each range."""
    return [(run['first_offset'], run['delivery_count'])
            for topic in response['responses'] for row in topic['partitions'] for run in row['acquired_records']]


def a_waiting_share_fetch_loses_its_right(world: World, kind: str, error: int) -> None:
    name = f'm-share-{kind}'
    rights = {one: acl('exact', 'Read ' + one, name) for one in ('Topic', 'Group')}
    member = {'group_id': name, 'member_id': 'member'}
    world.create_topic(name)
    world.set_acls(list(rights.values()))
    poll('an assignment', lambda: world.admin('ShareGroupHeartbeat', 1, **member, subscribed_topic_names=[name])[
        'assignment']['topic_partitions'])
    fetch = {**member, **FETCH, 'topics': [{'topic_id': world.ids[name], 'partitions': [{}]}]}
    # The group starts at the end of the log, which its first fetches look up.
    poll('the start offset', lambda: world.admin('ShareFetch', 1, **fetch, max_wait_ms=50) and any(
        row['start_offset'] == 0 for topic in world.admin('DescribeShareGroupOffsets', 0, groups=[
            {'group_id': name, 'topics': None}])['groups'][0]['topics'] for row in topic['partitions']))
    with world.connect('exact') as connection:
        connection.send('ShareFetch', 1, **fetch, max_wait_ms=LONG_MS)
        world.set_acls([right for one, right in rights.items() if one != kind])
        world.produce(name)
        response = connection.receive()
    expect('errors and records', ({error}, []), (errors(response), acquired(response)))
    expect('the offset that the next fetch gets', 0,
           poll('the record', lambda: acquired(world.admin('ShareFetch', 1, **fetch, max_wait_ms=50)))[0][0])


def one_connection_cannot_keep_all_sessions(world: World) -> None:
    def open_session(connection: Any, member: str) -> int:
        return int(connection.ask('ShareFetch', 1, group_id='m-sessions', member_id=member, **FETCH)['error_code'])

    world.set_acls([acl(user, 'Read Group', 'm-sessions') for user in ('exact', 'all')])
    with world.connect('exact') as greedy, world.connect('exact') as same_user, world.connect('all') as other_user:
        codes = [open_session(greedy, f'greedy-{number}') for number in range(SESSIONS_MAX + 1)]
        expect('the last session', SHARE_SESSION_LIMIT_REACHED, codes[-1])
        expect('nearly all sessions were granted', True, codes.count(0) > SESSIONS_MAX * 0.9)
        expect('another user', 0, open_session(other_user, 'other'))
        expect('another connection', 0, open_session(same_user, 'same'))
        expect('the first connection again', SHARE_SESSION_LIMIT_REACHED, open_session(greedy, 'again'))


def run(suite: Any, world: World) -> None:
    for kind, error in (('Topic', TOPIC_AUTHORIZATION_FAILED), ('Group', GROUP_AUTHORIZATION_FAILED)):
        suite.test(f'a waiting share fetch loses Read on the {kind.lower()}', a_waiting_share_fetch_loses_its_right,
                   world, kind, error)
    suite.test('one connection cannot keep all share sessions', one_connection_cannot_keep_all_sessions, world)
