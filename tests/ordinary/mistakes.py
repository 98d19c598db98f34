"""The mistakes of docs/runbooks/mistake.md. Each is made on the primary, and returns the function that undoes it."""
import json
import time

from cluster import await_equal, wait_until
from ledger import PARTITIONS, PLAIN, TRANSACTIONAL
from mirror_pair import Side
from suite import HANG_SECONDS, expect

RESTORED = f'{TRANSACTIONAL}-old'


def printed_command(done, beginning):
    """The words of the command that a successful one has printed as the way back."""
    expect(f'the exit code after {done.stderr}', 0, done.returncode)
    return [*beginning.split(), *done.stderr.split(beginning)[1].splitlines()[0].split()]


def describe(site):
    return site.json('topic', 'describe', TRANSACTIONAL, '--offsets')['topics'][0]


def start_offsets(site):
    return [partition['start_offset'] for partition in describe(site)['partitions']]


def removals(site):
    """Oldest first, as (name, offsets). Records that expire within an hour of a removal can join its name."""
    return [(removal['name'], removal['offsets']) for removal in reversed(describe(site)['backup']['removals'])]


def removal_awaits_backup(site):
    return any(removal['kept_ms'] is None for removal in describe(site)['backup']['removals'])


def mirror_verdict(site, topic):
    mirrors = json.loads(site.poll('mirror', 'status', '-o', 'json').stdout or '{}').get('topics', [])
    return next((mirror['verdict'] for mirror in mirrors if mirror['name'] == topic), None)


def restore(team, words):
    """Returns the committed records of each partition that the command restores from the transactional topic."""
    done = team.primary.attempt(*words)
    expect(f'the exit code after {done.stderr}', 0, done.returncode)
    partitions = team.primary.json('topic', 'describe', RESTORED, '--offsets')['topics'][0]['partitions']
    read = team.workload.read(team.primary, [[RESTORED, one['partition'], one['end_offset']] for one in partitions])
    # The standby has mirrored the restored topic too, and keeps it until somebody deletes it there.
    await_equal('the mirror of the restored topic', True, lambda: RESTORED in team.standby.topics())
    for site in team.sites:
        site.run('topic', 'delete', RESTORED, '--purge', '--yes')
    team.standby.run('mirror', 'add', 'primary', RESTORED)
    return [read[RESTORED, number] for number in range(PARTITIONS)]


def expect_restored(team, commands, starts):
    """Together the commands must restore each committed record below `starts` once."""
    workload = team.workload
    workload.progress()  # the transaction that was open during the mistake has ended
    with workload.lock:
        lost = [{one for one in workload.ledger.records[TRANSACTIONAL, number] if one.offset < starts[number]}
                for number in range(PARTITIONS)]
    restored = [restore(team, words) for words in commands]
    for number in range(PARTITIONS):
        records = [record for one in restored for record in one[number]]
        expect(f'records that {RESTORED}-{number} lacks', set(), lost[number] - set(records))
        expect('records that are restored twice', len(set(records)), len(records))
        expect('aborted records', set(), workload.ledger.aborted & {one.stamp for one in records})


def forget_until_now(team):
    now = time.monotonic_ns()
    team.workload.keep(lambda name, record: name[0] != TRANSACTIONAL or record.stamp > now)
    team.workload.progress()


def emptied_topic(team):
    done = team.primary.attempt('topic', 'empty', TRANSACTIONAL, '--yes')
    words = printed_command(done, 'topic restore')
    starts = start_offsets(team.primary)

    def undo():
        expect_restored(team, [words], starts)
        forget_until_now(team)
    return undo


def mistyped_retention(team):
    with team.workload.lock:  # after an earlier mistake, the log begins with records that the ledger has forgotten
        firsts = [team.workload.ledger.records[TRANSACTIONAL, number][0].offset for number in range(PARTITIONS)]
    primary = team.primary
    earlier = set(removals(primary))
    primary.run('topic', 'set', TRANSACTIONAL, 'retention.ms=7', '--yes')
    wait_until('the loss', HANG_SECONDS,
               lambda: all(start > first for start, first in zip(start_offsets(primary), firsts, strict=True)))
    starts = start_offsets(primary)

    def undo():
        primary.run('config', 'unset', 'topic', TRANSACTIONAL, 'retention.ms', '--yes')
        team.workload.progress()
        expect_restored(team, [('topic', 'restore', TRANSACTIONAL, '--removal', name, '--as', RESTORED)
                               for name, offsets in removals(primary) if (name, offsets) not in earlier], starts)
        await_equal('the retention of the standby', False,
                    lambda: 'retention.ms' in team.standby.run('config', 'get', 'topic', TRANSACTIONAL))
        forget_until_now(team)
    return undo


def deleted_topic(team):
    primary, standby = team.sites
    name = f'later-{len(team.later_topics)}'
    primary.run('topic', 'create', name, '-p', 1, '-r', 2, '--config=remote.backup.enable=true',
                '--config=min.insync.replicas=1')  # a later mistake may keep one of its replicas down for long
    await_equal('the mirror', True, lambda: name in standby.topics())

    def delete():
        return primary.attempt('topic', 'delete', name, '--yes').returncode == 0

    deleted = delete()

    def undo():
        if not deleted:  # the store was down, so the topic is still there
            wait_until('the deletion', HANG_SECONDS, delete)
        await_equal('the mirror of the deleted topic', 'deleted', lambda: mirror_verdict(standby, name))
        standby.await_healthy()
        primary.run('topic', 'undelete', name)
        primary.run('produce', name, input=name)
        team.later_topics.append(name)
    return undo


def wrong_seek(team):
    primary, group = team.primary, 'auditors'
    former = [row['to'] for row in primary.json('group', 'seek', group, PLAIN, '--to=-2', '--yes')['partitions']]
    words = printed_command(primary.attempt('group', 'seek', group, PLAIN, '--to=end', '--yes'), 'group seek')

    def undo():
        primary.run(*words, '--yes')
        primary.await_healthy()
        await_equal('the offsets', former, lambda: Side(primary.bootstrap).committed(group, PLAIN))
        for site in team.sites:  # a group that never reads would rightly raise an alert
            site.attempt('group', 'delete', group, '--yes')
    return undo


MISTAKES = [emptied_topic, mistyped_retention, deleted_topic, wrong_seek]
