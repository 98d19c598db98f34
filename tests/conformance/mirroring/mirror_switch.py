"""Promotions, failovers and failbacks between small Millrace clusters: what may stop them, and what clients notice."""
import concurrent.futures
import json

import batch
from cluster import await_equal, wait_until
from mirror_commands import Site, guarded_site, linked_pair, with_cleanup
from mirror_pair import HOUR_MS, POLICY_VIOLATION, Side, Transaction, hours_ago
from suite import HANG_SECONDS, expect, expect_in

LEADER_NOT_AVAILABLE = 5
NOT_ENOUGH_REPLICAS = 19
OUT_OF_ORDER_SEQUENCE_NUMBER = 45


def side_of(site):
    return Side(f'127.0.0.1:{site.port}')


def mirrored_pair(stack, *topics):
    source, target = linked_pair(stack, *topics)
    target.run('mirror add old *')
    for topic in topics:
        target.await_copy(source, topic)
    return source, target


def records_that_neither_side_has_are_no_loss(stack):
    source, target = mirrored_pair(stack, 'orders')
    target.run('dev kill node 1')
    source.fill('orders', 10, 5)
    source.run('topic trim orders --before end --yes')
    source.fill('orders', 15, 1)
    target.run('dev restart node 1')
    target.await_remark(r'orders-0 \(5\): the source deleted')
    target.run('mirror promote old')


def a_shared_acl_is_no_loss_and_notices_share_a_line(stack):
    source, target = guarded_site(stack), guarded_site(stack)
    users = [f'reader{number}' for number in range(6)]
    source.run('topic create orders -p 1')
    for user in users:
        source.run(f'acl add {user} Describe topic:*')
    target.link('old', source.port)
    losses = target.run('mirror check old', code=1).stderr
    target.run('mirror add old * --acls')
    target.run('topic create local -p 1')
    target.await_remark('also covers local')
    target.run('mirror promote old --dry-run')
    expect('lines of one kind of loss', 1, losses.count('acl_missing'))
    expect_in('the notice', 'and 5 more of this kind', target.run('mirror check old').stderr)
    for line in ('check old', 'status'):
        shown = target.run(f'mirror {line} --details')
        expect(f'users in {line}', users, [user for user in users if user in shown.stdout + shown.stderr])


def a_group_that_was_tried_on_the_standby_is_a_loss(stack):
    source, target = mirrored_pair(stack, 'orders')
    target.run('consume orders --group billing -c 2')
    target.run('mirror check old')
    source.run('consume orders --group billing -c 7')
    target.await_remark('billing: the group')
    target.run('mirror status', code=1)
    source.run('dev kill node 1')
    target.await_remark('cannot read the source')
    target.refuses('mirror failover old --dry-run', 'group_stale:billing', code=0)
    source.run('dev restart node 1')
    target.run('group delete billing --yes')
    await_equal('the copied offset', [7], lambda: target.committed('billing'))
    target.await_health()


def overrides_follow_the_source_until_they_are_set_here(stack):
    source, target = linked_pair(stack, 'orders')
    keys = ('segment.ms', 'flush.messages', 'index.interval.bytes', 'segment.jitter.ms')

    def values():
        return [side_of(target).config('orders', key) for key in keys]

    source.run('topic set orders segment.ms=60000 flush.messages=10 index.interval.bytes=100')
    target.run('mirror add old orders')
    expect('the first values', ['60000', '10', '100', '0'], values())
    target.run('topic set orders flush.messages=1')
    side_of(source).configure('orders', {'segment.ms': 30000, 'flush.messages': 20, 'segment.jitter.ms': 5})
    target.run('mirror promote old')
    expect('changed, kept, removed and added', ['30000', '1', '4096', '5'], values())


def writers_keep_retrying_after_a_promotion_has_timed_out(stack):
    _, target = mirrored_pair(stack, 'orders')
    records = batch.build([b'early'])
    expect('the error of a mirror', POLICY_VIOLATION, side_of(target).append('orders', records))
    target.gives_up('mirror promote old --timeout 3', 'were not promoted')
    await_equal('states', {'orders': 'copying'}, target.states)
    expect('the error between attempts', NOT_ENOUGH_REPLICAS, side_of(target).append('orders', records))


def a_producer_skips_only_the_batches_that_a_failover_has_lost(stack):
    first, second = linked_pair(stack, 'busy', 'idle')

    def send(site, topic, sequence):
        """Repeats the batch while the leader waits for its predecessor, which may be on its way."""
        def attempt():
            error = side_of(site).append(topic, batch.build([b'x'], producer_id=7, epoch=0, sequence=sequence))
            return None if error == LEADER_NOT_AVAILABLE else [error]
        return wait_until('a verdict', HANG_SECONDS, attempt)[0]

    second.run('mirror add old *')
    for topic in ('busy', 'idle'):
        expect('the copied batch', 0, send(first, topic, 0))
        second.await_copy(first, topic)
    second.run('mirror failover old --yes')
    expect('the lost batches', [0, 0], [send(first, topic, 1) for topic in ('busy', 'idle')])
    second.fill('busy', 0, 1)
    expect('a retry, the gap and a second gap', [0, 0, OUT_OF_ORDER_SEQUENCE_NUMBER],
           [send(second, 'busy', sequence) for sequence in (0, 2, 4)])
    expect('records', 13, len(second.records('busy')))
    first.link('back', second.port)
    first.run('mirror reverse back --yes')
    first.run('mirror promote back')
    expect('gaps after the failback', [OUT_OF_ORDER_SEQUENCE_NUMBER, 0],
           [send(first, 'busy', 4), send(first, 'idle', 2)])


def a_failback_discards_uploaded_records(stack):
    """The cut lies inside a transaction that only the first cluster commits, among records that have left its disks."""
    first = Site(stack).up('--tiered --set remote.local.keep.ms=0 --set remote.upload.interval.ms=200',
                           '--set log.retention.check.interval.ms=200')
    second = Site(stack).up()

    def local_start():
        return side_of(first).ask('ListOffsets', 8, replica_id=-1, topics=[{'name': 'events', 'partitions': [
            {'partition_index': 0, 'timestamp': -4}]}])['topics'][0]['partitions'][0]['offset']

    first.run('topic create events -p 1 -c remote.storage.enable=true -c local.retention.ms=1 -c segment.ms=500')
    first.fill('events', 0, 10)
    side_of(first).ask('FindCoordinator', 1, key='any', key_type=1)
    transaction = Transaction(side_of(first), 'events', 'torn')
    second.link('old', first.port)
    second.run('mirror add old events')
    await_equal('the copy', [11], lambda: side_of(second).ends('events'))
    second.run('mirror failover old --yes')
    transaction.commit()
    first.fill('events', 10, 3)
    await_equal('the start on the disks', 15, local_start)
    expect('records before the failback', 14, len(first.records('events')))
    second.fill('events', 100, 6)
    first.link('back', second.port)
    first.run('mirror reverse back --yes')
    first.run('mirror promote back')
    await_equal('the start on the disks', 18, local_start)
    expect('the records in the store', second.records('events'), first.records('events'))


def backups_go_on_after_a_failback(stack):
    """The last backup has discarded records. One log grows beyond them again, and the other does not."""
    first, second = Site(stack).up('--tiered'), Site(stack).up()
    topics = ('busy', 'idle')
    second.link('old', first.port)
    for topic in topics:
        first.run(f'topic create {topic} -p 1 -c remote.backup.enable=true')
        first.fill(topic, 0, 10)
        second.run(f'mirror add old {topic}')
        second.await_copy(first, topic)
    second.run('mirror failover old --yes')
    for topic in topics:
        first.fill(topic, 10, 3)
    first.run('store backup')
    second.fill('busy', 100, 6)
    first.link('back', second.port)
    first.run('mirror reverse back --yes')
    first.run('mirror promote back')
    first.run('store backup')
    for topic in topics:
        first.run(f'topic delete {topic} --yes')
        first.run(f'topic undelete {topic}')
        first.await_copy(second, topic)


def a_failback_restores_what_discarded_records_have_replaced(stack):
    """After the failover, the first cluster compacts a key's last common value away: in `plain` for a later record, and
    in `torn` for that of a transaction which only it commits. A record with the present time begins a new segment."""
    first = Site(stack).up('--nodes 3 --tiered --set log.cleaner.backoff.ms=200',
                           '--set log.retention.check.interval.ms=200')
    second = Site(stack).up()
    topics = ('plain', 'torn')

    def values(site, topic):
        return site.run(f'consume {topic} -p 0 -e -f %o:%k:%s\\n').stdout.split()

    second.link('old', first.port)
    for topic in topics:
        first.run(f'topic create {topic} -p 1 -r 3 -c cleanup.policy=compact -c segment.ms={HOUR_MS} '
                  '-c min.cleanable.dirty.ratio=0.01 -c min.insync.replicas=2 -c remote.backup.enable=true')
        side_of(first).write(topic, ['common'], key=b'a', timestamp=hours_ago(2))
    coordinator = wait_until('the coordinator', HANG_SECONDS, lambda: side_of(first).coordinator('torn-lost', 1))
    transaction = Transaction(coordinator, 'torn', 'lost', key=b'a', timestamp=hours_ago(2))
    second.run('mirror add old *')
    for topic, end in zip(topics, (1, 2), strict=True):
        await_equal(f'the copy of {topic}', [end], lambda topic=topic: side_of(second).ends(topic))
    second.run('mirror failover old --yes')
    transaction.commit()
    side_of(first).write('plain', ['lost'], key=b'a', timestamp=hours_ago(2))
    side_of(first).write('plain', ['lost'], key=b'b')
    await_equal('the compacted topics', [['1:a:lost', '2:b:lost'], ['1:a:lost']],
                lambda: [values(first, topic) for topic in topics])
    first.run('store backup')
    for topic in topics:
        side_of(second).write(topic, ['new'], key=b'c')
    first.link('back', second.port)
    notices = first.run('mirror reverse back --yes').stderr
    first.run('mirror promote back')
    expect_in('the notice', 'emptied and mirrored again', notices)
    first.run('store backup')
    first.run('status --wait')
    for order in ([1, 2, 3], [2, 3, 1], [3, 1, 2]):
        first.run('move apply -', json.dumps({'version': 1, 'partitions': [
            {'topic': topic, 'partition': 0, 'replicas': order} for topic in topics]}))
        # The command fails while a stall of the machine keeps the replica out of the ISR.
        await_equal('the exit code of leader prefer', 0, lambda: first.run('leader prefer', code=None).returncode)
        expect(f'the records on node {order[0]}', [['0:a:common', '1:c:new'], ['0:a:common', '3:c:new']],
               [values(first, topic) for topic in topics])
    logs = first.run('dev logs -n 10000').stdout
    expect('false alarms', [], [name for name in ('records_set_aside', 'copy_upload_failed') if name in logs])


def a_reversal_names_old_records_that_it_cannot_copy_back(stack):
    first, second = mirrored_pair(stack, 'orders', 'whole')
    second.run('mirror failover old --yes')
    first.run('topic trim orders --before 4 --yes')
    first.link('back', second.port)
    notices = first.run('mirror reverse back --details').stderr
    expect_in('the notice', 'orders: the other cluster still has old records', notices)
    expect('such notices', 1, notices.count('old records'))
    first.run('topic delete orders --yes')
    first.run('mirror add back *')
    first.run('mirror promote back')
    second.run('mirror reverse old')
    expect('records', [10, 10], [len(site.records('orders')) for site in (first, second)])


def a_reversal_names_old_records_that_it_deletes(stack):
    first, second = mirrored_pair(stack, 'orders', 'whole')
    second.run('mirror failover old --yes')
    second.run('topic trim orders --before 4 --yes')
    first.link('back', second.port)
    notices = first.run('mirror reverse back --dry-run --details').stderr
    expect_in('the notice', 'orders: its oldest records are deleted', notices)
    expect('such notices', 1, notices.count('oldest records'))


def reverse_with_stranded_records(stack, *options):
    """Returns both clusters, and the first one's records from after the failover, which it has discarded."""
    first, second = Site(stack).up(*options), Site(stack).up()
    first.run('topic create orders -p 1')
    first.fill('orders', 0, 10)
    second.link('old', first.port)
    second.run('mirror add old orders')
    second.await_copy(first, 'orders')
    second.run('mirror failover old --yes')
    first.fill('orders', 10, 3)
    stranded = first.records('orders')[10:]
    second.fill('orders', 100, 6)
    first.link('back', second.port)
    first.run('mirror reverse back --yes')
    first.await_copy(second, 'orders')
    return first, second, stranded


def restored_removal(site, cause):
    def listed():
        removals = site.result('topic describe orders')['topics'][0]['backup']['removals']
        return [removal['name'] for removal in removals if removal['name'].startswith(cause)]

    site.run(f'topic restore orders --removal {wait_until("the removal", HANG_SECONDS, listed)[0]} --as undone')
    return site.records('undone')


def a_reversal_without_a_store_sets_records_aside(stack):
    first, _, _ = reverse_with_stranded_records(stack)
    directories = {str(path.parent) for path in first.home.rglob('*-tail-stray')}
    exported = [json.loads(line) for line in first.run('log export ' + ' '.join(directories)).stdout.splitlines()]
    expect('the exported records', [('orders', number, str(number)) for number in range(10, 13)],
           [(record['topic'], record['offset'], record['payload']) for record in exported])


def a_reversal_with_a_store_is_a_removal(stack):
    first, _, stranded = reverse_with_stranded_records(stack, '--tiered')
    expect('the restored records', stranded, restored_removal(first, 'reversal'))
    expect('directories with records that were set aside', [], list(first.home.rglob('*-tail-stray')))


def an_overtaken_mirror_backs_up_its_records(stack):
    source, target = Site(stack).up(), Site(stack).up('--tiered')
    source.run('topic create orders -p 1')
    source.fill('orders', 0, 10)
    target.link('old', source.port)
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')
    target.run('store backup')
    source.fill('orders', 10, 5)
    target.await_copy(source, 'orders')
    mirrored = target.records('orders')
    target.run('dev kill node 1')
    source.fill('orders', 15, 5)
    source.run('topic trim orders --before end --yes')
    source.fill('orders', 20, 1)
    target.run('dev restart node 1')
    target.await_copy(source, 'orders')
    expect('the restored records', mirrored, restored_removal(target, 'source'))


def a_trim_after_a_reversal_gets_its_backup(stack):
    """The backup from before the reversal has the same offsets, with other records."""
    first, second, _ = reverse_with_stranded_records(stack, '--tiered')
    trimmed = first.records('orders')[:12]
    second.run('topic trim orders --before 12 --yes')
    expect('the restored records', trimmed, restored_removal(first, 'source'))


def a_mirror_backs_up_no_expiry_of_a_short_retention(stack):
    source, target = Site(stack).up('--set log.retention.check.interval.ms=200'), Site(stack).up('--tiered')
    source.run('topic create orders -p 1 -c retention.ms=1000 -c segment.ms=500')
    target.link('old', source.port)
    target.run('mirror add old orders')
    target.run('store backup')
    source.fill('orders', 0, 10)
    await_equal('the start', 10, lambda: target.status()['topics'][0]['partitions'][0]['start_offset'])
    expect('removals', [], target.result('topic describe orders')['topics'][0]['backup']['removals'])


def a_reversal_keeps_old_records_that_were_never_mirrored(stack):
    first, second = Site(stack).up(), Site(stack).up()
    first.run('topic create orders -p 1')
    side_of(first).write('orders', [str(number) for number in range(9)], timestamp=hours_ago(2))
    first.fill('orders', 9, 1)
    first.link('back', second.port)
    second.link('old', first.port)
    second.run('mirror add old orders --from 1h')
    for number in (10, 12):
        first.fill('orders', number, 1)
        second.run('mirror promote old')
        first.run('mirror reverse back')
        second.fill('orders', number + 1, 1)
        first.run('mirror promote back')
        second.run('mirror reverse old')
        expect('records', [number + 2, number - 7], [len(site.records('orders')) for site in (first, second)])
    second.run('mirror promote old')
    first.run('mirror reverse back')
    second.run('topic trim orders --before 11 --yes')
    first.await_copy(second, 'orders')


def a_rebuilt_primary_is_followed(stack):
    lost, standby = mirrored_pair(stack, 'orders')
    lost.run('dev down')
    standby.run('mirror failover old --yes')
    rebuilt = Site(stack).up()
    rebuilt.link('back', standby.port)
    standby.link('old', rebuilt.port)
    rebuilt.run('mirror add back *')
    rebuilt.run('mirror promote back')
    rebuilt.fill('orders', 10, 1)
    standby.run('mirror reverse old')
    standby.run('mirror add old *')
    standby.await_copy(rebuilt, 'orders')
    standby.await_health()


TESTS = (records_that_neither_side_has_are_no_loss, a_shared_acl_is_no_loss_and_notices_share_a_line,
         a_group_that_was_tried_on_the_standby_is_a_loss, overrides_follow_the_source_until_they_are_set_here,
         writers_keep_retrying_after_a_promotion_has_timed_out, a_failback_discards_uploaded_records,
         a_producer_skips_only_the_batches_that_a_failover_has_lost, a_rebuilt_primary_is_followed,
         backups_go_on_after_a_failback, a_reversal_names_old_records_that_it_cannot_copy_back,
         a_reversal_without_a_store_sets_records_aside, a_reversal_with_a_store_is_a_removal,
         a_trim_after_a_reversal_gets_its_backup, a_mirror_backs_up_no_expiry_of_a_short_retention,
         an_overtaken_mirror_backs_up_its_records, a_reversal_keeps_old_records_that_were_never_mirrored,
         a_reversal_names_old_records_that_it_deletes, a_failback_restores_what_discarded_records_have_replaced)


def run(suite):
    with concurrent.futures.ThreadPoolExecutor(len(TESTS)) as pool:
        list(pool.map(lambda test: suite.test(test.__name__, with_cleanup, test), TESTS))
