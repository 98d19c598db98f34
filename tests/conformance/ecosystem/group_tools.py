"""Kafka's own tools for groups: every verb of ConsumerGroupCommand, GroupsCommand, and what DumpLogSegments reads in
the log where groups are kept. With a classic group of kcat and one of the consumer protocol."""
import contextlib
import datetime
import glob
import os
import re
import shutil
import tempfile

import clients
import topics
from cluster import wait_until
from groups import RECORDS, Member, produce
from suite import BUILD, HANG_SECONDS, Failure, expect, expect_in
from tools import Tools

GROUPS = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'
LIST = 'org.apache.kafka.tools.GroupsCommand'
DUMP = 'org.apache.kafka.tools.DumpLogSegments'
READ_SECONDS = HANG_SECONDS


def batches(data):
    """Without the zeros behind them: the last file of a log may have been made longer than it is."""
    end = 0
    while size := int.from_bytes(data[end + 8:end + 12], 'big'):
        end += 12 + size
    return data[:end]


class GroupTools(Tools):
    def __init__(self, suite):
        super().__init__(suite)
        self.name = f'grouptools-{suite.tag}'
        self.other = self.name + '-consumer'

    def group(self, *words):
        return self.run(GROUPS, *self.server, *words)

    def offsets(self, *words):
        """{partition: words after it} of a table that the tool prints for the topic."""
        return {line.split()[2]: line.split()[3:] for line in self.group(*words).splitlines()
                if line.split()[:2] == [self.name, self.name]}

    def prepare(self):
        """Two groups that have read the topic's one partition; their members stay."""
        topics.create(self.cluster, self.name, 1)
        produce(self.cluster, self.name, range(RECORDS))
        self.members = [Member(self.suite, 'kcat', self.name, self.name, 'range'),
                        Member(self.suite, 'librdkafka', self.other, self.name, 'consumer')]
        wait_until('all is read', READ_SECONDS,
                   lambda: all(len(member.values()) == RECORDS for member in self.members))

    def live_groups(self):
        for name, kind in ((self.name, 'Classic'), (self.other, 'Consumer')):
            self.shows(rf'(?m)^{name}\s*$', GROUPS, *self.server, '--list')
            self.shows(rf'(?m)^{name}\s+Stable', GROUPS, *self.server, '--list', '--state')
            self.shows(rf'(?m)^{name}\s+{kind}', GROUPS, *self.server, '--list', '--type')
            self.shows(rf'(?m)^{name}\s+{self.name}\s+0\s+{RECORDS}\s+{RECORDS}\s+0\s', GROUPS, *self.server,
                       '--describe', '--group', name)
            self.shows(rf'(?m)^{name}\s+.*Stable\s+1\s*$', GROUPS, *self.server, '--describe', '--group', name,
                       '--state')
            expect_in('members', self.name + ':0', self.group('--describe', '--group', name, '--members', '--verbose'))
            self.shows(rf'(?m)^{name}\s+{kind}\s+consumer', LIST, *self.server, '--list', '--consumer')
        only = self.run(LIST, *self.server, '--list', '--group-type', 'consumer').split()
        expect('listed of one type', (False, True), (self.name in only, self.other in only))
        self.refused_while_live()

    def refused_while_live(self):
        # The tool ends with 0, and says what is wrong.
        words = ('--group', self.name, '--topic', self.name)
        expect_in('resetting a live group', 'inactive', self.group('--reset-offsets', *words, '--to-earliest',
                                                                   '--execute'))
        expect_in('deleting a live group', 'GroupNotEmpty', self.runner.run(GROUPS, *self.server, '--delete', '--group',
                                                                            self.name)[1])

    def reset(self, expected, *how):
        found = self.offsets('--reset-offsets', '--group', self.name, '--topic', self.name, *how, '--execute')
        expect(f'offset after {" ".join(how)}', {'0': [str(expected)]}, found)

    def empty_group(self):
        for member in self.members:
            member.end()
        self.shows(rf'(?m)^{self.name}\s+Empty', GROUPS, *self.server, '--list', '--state', 'Empty')
        self.reset(0, '--to-earliest')
        self.reset(RECORDS, '--to-latest')
        self.reset(10, '--to-offset', '10')
        self.reset(15, '--shift-by', '5')
        self.reset(15, '--to-current')
        self.reset(0, '--by-duration', 'P1D')
        tomorrow = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
        self.reset(RECORDS, '--to-datetime', tomorrow.strftime('%Y-%m-%dT%H:%M:%S.000'))
        path = f'{BUILD}/reset-{self.suite.tag}.csv'
        with open(path, 'w', encoding='utf-8') as file:
            file.write(f'{self.name},0,7\n')
        try:
            expect('offset from a file', {'0': ['7']}, self.offsets('--reset-offsets', '--group', self.name,
                                                                    '--from-file', path, '--execute'))
        finally:
            os.unlink(path)
        expect_in('exported', f'{self.name},0,0', self.group('--reset-offsets', '--group', self.name, '--all-topics',
                                                              '--to-earliest', '--dry-run', '--export'))
        expect('offset after a dry run', '7', self.offsets('--describe', '--group', self.name)['0'][0])

    def deletion(self):
        expect_in('offsets deleted', 'Successful', self.group('--delete-offsets', '--group', self.name, '--topic',
                                                              self.name))
        for name in (self.name, self.other):
            expect_in('deleted', 'successful', self.group('--delete', '--group', name))
        wait_until('the groups to go', READ_SECONDS, lambda: not {self.name, self.other} & set(
            self.group('--list').split()))

    def expressions(self):
        expect_in('a good one', 'valid', self.group('--validate-regex', 'a.*b'))

    def log_of_the_groups(self):
        """Kafka knows every record but our baselines, which it skips. That holds in compacted segments, too."""
        files = [path for folder in self.cluster.data
                 for path in glob.glob(os.path.join(folder, '__consumer_offsets-*', '*.log')) if os.path.getsize(path)]
        kept = tempfile.mkdtemp(prefix='segments-', dir=BUILD)
        for number, path in enumerate(files):
            os.mkdir(os.path.join(kept, str(number)))
            with contextlib.suppress(FileNotFoundError), open(path, 'rb') as file:  # else it was compacted just now
                records = batches(file.read())
                if records:
                    with open(os.path.join(kept, str(number), os.path.basename(path)), 'wb') as copy:
                        copy.write(records)
        files = glob.glob(f'{kept}/*/*.log')
        if not files:
            raise Failure('no log of groups has records')
        code, output = self.runner.run(DUMP, '--offsets-decoder', '--files', ','.join(files))
        shutil.rmtree(kept)
        if code != 0:
            raise Failure(f'the tool ended with {code}: {output[-2000:]}')
        expect_in('commits', '"type":"1"', output)
        output = re.sub(r'Unknown record type 10000 at offset \d+, skipping', '', output)
        wrong = re.findall(r'(?im)^.*(?:exception|unknown|could not|corrupt|isvalid: false).*$', output)
        expect('complaints', [], wrong[:3])
        print(f'    {len(files)} segments, {output.count("payload")} records')


def run(suite):
    suite.cluster.start()
    clients.needs('kcat', 'kcat')
    tools = GroupTools(suite)
    suite.members = []
    try:
        if suite.test('two groups read', tools.prepare):
            for test in (tools.live_groups, tools.empty_group, tools.deletion, tools.expressions,
                         tools.log_of_the_groups):
                suite.test(test.__name__.replace('_', ' '), test)
    finally:
        for member in suite.members:
            member.stop()
        tools.runner.stop()
