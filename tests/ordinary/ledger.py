"""What the cluster has acknowledged to the applications, and the rules by which its contents are compared with that."""
import collections
import itertools

PLAIN, ONE_IN_SYNC, COMPACTED, TRANSACTIONAL, TIERED, QUEUE = TOPICS = (
    'plain', 'one-in-sync', 'compacted', 'transactional', 'tiered', 'queue')
PARTITIONS = 3
GROUP = 'billing'  # consumes PLAIN

# `stamp` is the monotonic time in nanoseconds at which it was sent. `key` is empty except in the compacted topic.
Record = collections.namedtuple('Record', 'offset stamp key')


class Ledger:
    """A partition's name is (topic, number). The first six methods take the applications' reports."""

    def __init__(self):
        self.records = {(topic, number): [] for topic in TOPICS for number in range(PARTITIONS)}
        self.handled = {name: set() for name in self.records if name[0] in (PLAIN, QUEUE)}  # stamps
        self.aborted = set()  # stamps
        self.unplaced = set()  # stamps of records whose offset is only a lower bound
        self.committed = {}  # the group's offsets, by partition number
        self.starts = {}  # offsets before which partitions were trimmed
        self.failures = []

    def acknowledge(self, topic, number, offset, stamp, key):
        """librdkafka has no offset for a batch that it takes as acknowledged because a later one was."""
        records = self.records[topic, number]
        if offset is None:
            self.unplaced.add(stamp)
            offset = records[-1].offset + 1 if records else 0
        records.append(Record(offset, stamp, key))

    def abort(self, stamp):
        self.aborted.add(stamp)

    def handle(self, topic, number, stamp):
        self.handled[topic, number].add(stamp)

    def commit(self, number, offset):
        if offset >= 0:
            self.committed[number] = offset

    def compare_offset(self, number, offset):
        if offset < self.committed.get(number, offset):
            self.fail(f'offset {self.committed[number]} of {PLAIN}-{number} was committed, and the group has {offset}')

    def fail(self, text):
        self.failures.append(text)

    def keep(self, is_needed):
        """Allows the cluster to lack the records for which `is_needed(name, record)` is false."""
        for name, records in self.records.items():
            records[:] = [record for record in records if is_needed(name, record)]

    def stalled(self, stamp, topics):
        """Describes the partitions that have taken no write since `stamp`, or whose consumer lacks earlier records.
        A consumer is "without" an offset if it has received later ones."""
        found = []
        for topic, number in itertools.product(topics, range(PARTITIONS)):
            records, handled = self.records[topic, number], self.handled.get((topic, number))
            first = next((index for index, record in enumerate(records) if record.stamp > stamp), None)
            if first is None:
                found.append(f'writes to {topic}-{number}')
            elif handled is not None and (left := [one for one in records[:first + 1] if one.stamp not in handled]):
                state = 'without' if max(handled, default=0) > left[0].stamp else 'at'
                found.append(f'the consumer of {topic}-{number} {state} offset {left[0].offset}')
            elif topic == PLAIN and self.committed.get(number, 0) <= records[first].offset:
                found.append(f'commits for {topic}-{number}')
        return found

    def differences(self, name, expected, read):
        """Compares the records that a partition had acknowledged with those that were read from it afterwards."""
        found = self.unplaced & {one.stamp for one in read}
        present = set(read) | {one for one in expected if one.stamp in found}
        newest = {record.key: record.offset for record in read if record.key}
        kinds = {'missing': [one for one in expected if one not in present and newest.get(one.key, -1) <= one.offset],
                 'repeated or reordered': [one for last, one in itertools.pairwise(read) if one.stamp <= last.stamp],
                 'aborted but visible': [one for one in read if name[0] == TRANSACTIONAL and one.stamp in self.aborted],
                 'trimmed but visible': [one for one in read if one.offset < self.starts.get(name, 0)]}
        return [f'{name[0]}-{name[1]}: {len(records)} records are {kind}, from offset {records[0].offset}'
                for kind, records in kinds.items() if records]
