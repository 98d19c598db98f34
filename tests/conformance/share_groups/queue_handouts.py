"""Which offsets a fetch acquires, by the protocol itself: none without a record, and at the member's pace."""
from queue_edges import abort_a_transaction, append, fetch
from queue_support import ACCEPT, RELEASE, Member, Queue, needs_additions
from suite import expect


def markers_take_no_locks(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'markers') as queue:
        abort_a_transaction(queue)
        member = Member(queue)
        expect('the aborted record, at read_uncommitted', [[0, 0, 1]], member.acquire(9))
        # The next transaction of this id can begin only when the marker of the first is in the log.
        abort_a_transaction(queue)
        (first, last, _), = member.acquire(1)
        expect('a fetch of one record passes the marker', (True, first), (first >= 2, last))
        for offset in (0, first):
            expect('error of the acknowledgement', 0, member.acknowledge(offset, offset, ACCEPT))
        expect('a marker alone', [],
               member.ask('ShareFetch', max_wait_ms=200, max_records=9).get('acquired_records', []))


def last_attempts_take_turns_with_new_records(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'turns', settings={'share.delivery.count.limit': '3'}) as queue:
        append(queue, 5)
        member = Member(queue)
        for attempt in (1, 2):
            expect('the failing records', [[0, 4, attempt]], member.acquire(5))
            expect('error of the release', 0, member.acknowledge(0, 4, RELEASE))
        append(queue, 4)
        expect('four fetches', [[[0, 0, 3]], [[5, 6, 1]], [[1, 1, 3]], [[7, 8, 1]]],
               [member.acquire(2) for _ in range(4)])


def pacing_starts_with_one_record_and_keeps_to_max_records(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'paced', settings={'share.delivery.pacing.enable': 'true'}) as queue:
        append(queue, 100)
        member = Member(queue)
        expect('a new member', [[0, 0]], fetch(member, max_records=500)[0])
        expect('before it has acknowledged', [[1, 1]], fetch(member, max_records=500)[0])
        expect('error of the acknowledgement', 0, member.acknowledge(0, 1, ACCEPT))
        (first, last), = fetch(member, max_records=2)[0]
        expect('no more than it asks for', (2, True), (first, last <= 3))


TESTS = (markers_take_no_locks, last_attempts_take_turns_with_new_records,
         pacing_starts_with_one_record_and_keeps_to_max_records)
