"""No node deletes a record because the metadata was restored, even if the node or its disk is newer than the metadata.
quorum.py has the ordinary restores, under load."""
import glob
import json
import os
import pathlib
import re
import shutil

from cluster import MILLRACE, UP_SECONDS, wait_until
from quorum import CONTROLLER
from suite import HANG_SECONDS, command, expect, expect_in
from upgrade import LoadedCluster


class Restores(LoadedCluster):
    def path(self, *names):
        return os.path.join(self.home, '.local', *names)

    def holders(self, text, pattern):
        """The names of the partition directories that match the pattern and contain the text."""
        found = set()
        for path in glob.glob(self.path('data', pattern, '*.log')):
            with open(path, 'rb') as file:
                if text.encode() in file.read():
                    found.add(os.path.basename(os.path.dirname(path)))
        return sorted(found)

    def assign(self, topic, replicas, **more):
        plan = {'version': 1, 'partitions': [{'topic': topic, 'partition': 0, 'replicas': replicas, **more}]}
        self.run('move', 'apply', '-', input=json.dumps(plan))
        wait_until(f'{topic} is on {replicas}', HANG_SECONDS,
                   lambda: topic not in self.run('move', 'status', '-o', 'json'))

    def set_log_dirs(self, node, *names):
        file = pathlib.Path(self.path(f'node-{node}.properties'))
        line = 'log.dirs=' + ','.join(self.path('data', name) for name in names)
        file.write_text(re.sub(r'(?m)^log\.dirs=.*', line, file.read_text(encoding='utf-8')), encoding='utf-8')

    def restore(self, nodes, *words):
        self.run('dev', 'down')
        if '--restore' in words:
            shutil.rmtree(self.path('data', 'controller-101'))
        command([CONTROLLER, '--config', self.path('controller-101.properties'), *words, '--yes'], HANG_SECONDS)
        self.run('dev', 'restart', 'controller', '101')
        for node in nodes:
            self.run('dev', 'restart', 'node', str(node))

    def start(self):
        self.up(MILLRACE, '--controllers', '1', '--nodes', '2')
        for topic, node in (('late', 1), ('moved', 2)):
            self.run('topic', 'create', topic, '--partitions', '1', '--replicas', '1')
            self.assign(topic, [node])
            self.run('produce', topic, input='before\n')
        self.run('quorum', 'backup', self.path('backup'))

    def sole_replica_on_a_new_disk(self):
        self.set_log_dirs(2, 'node-2', 'node-2b')
        self.run('dev', 'restart', 'node', '2')
        self.assign('moved', [2], log_dirs=[self.path('data', 'node-2b')])
        wait_until('the replica is on the new disk', HANG_SECONDS,
                   lambda: self.holders('before', 'node-2*/moved-0*') == ['moved-0']
                   and self.holders('before', 'node-2b/moved-0'))
        self.set_log_dirs(2, 'node-2b')
        self.restore((1, 2), '--restore', self.path('backup'))
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))
        expect('the records', 'before\n', self.run('consume', 'moved', '--exit'))
        self.run('quorum', 'backup', self.path('backup'))

    def node_that_comes_after_the_elections(self):
        self.run('dev', 'add', 'node')
        self.assign('late', [3])
        self.run('produce', 'late', input='only on node 3\n')
        self.restore((1, 2), '--restore', self.path('backup'))
        self.run('produce', 'late', input='after\n')
        self.run('dev', 'restart', 'node', '3')
        self.assign('late', [1, 3])
        kept = self.expect_set_aside('only on node 3', 'node-3/late-0*')
        expect('the new replica', ['late-0'], self.holders('after', 'node-3/late-0*'))
        expect_in('millrace status', kept, self.problems())
        self.run('dev', 'restart', 'node', '3')
        expect('the replica after another start', ['late-0'], self.holders('after', 'node-3/late-0*'))

    def create_on_node_1_and_back_up(self, topic):
        self.run('topic', 'create', topic, '--partitions', '1', '--replicas', '1')
        self.assign(topic, [1])
        self.run('produce', topic, input='before\n')
        self.run('quorum', 'backup', self.path('backup'))

    def expect_set_aside(self, text, pattern):
        kept = self.holders(text, pattern)
        expect(f'the copies with the record are set aside: {kept}', [True], [name.endswith('-stray') for name in kept])
        return kept[0]

    def disk_that_comes_after_the_elections(self):
        self.create_on_node_1_and_back_up('absent')
        self.set_log_dirs(2, 'node-2b', 'node-2c')
        self.run('dev', 'restart', 'node', '2')
        self.assign('absent', [2])
        self.assign('absent', [2], log_dirs=[self.path('data', 'node-2c')])
        wait_until('the replica is on the new disk', HANG_SECONDS, lambda: self.holders('before', 'node-2c/absent-0'))
        self.run('produce', 'absent', input='only on that disk\n')
        self.set_log_dirs(2, 'node-2b')
        self.restore((1, 2, 3), '--restore', self.path('backup'))
        self.run('produce', 'absent', input='after\n')
        self.set_log_dirs(2, 'node-2b', 'node-2c')
        self.run('dev', 'restart', 'node', '2')
        self.assign('absent', [1, 2])
        self.expect_set_aside('only on that disk', 'node-2c/absent-0*')

    def node_that_is_removed_before_the_elections_and_returns(self):
        self.create_on_node_1_and_back_up('removed')
        self.assign('removed', [3])
        self.run('produce', 'removed', input='only on node 3\n')
        self.restore((1, 3), '--restore', self.path('backup'))
        self.run('dev', 'kill', 'node', '3')
        self.run_until_done('node', 'remove', '3', '--force', '--yes')
        self.run('dev', 'restart', 'node', '2')
        self.run('produce', 'removed', input='after\n')
        self.run('dev', 'restart', 'node', '3')
        self.assign('removed', [1, 3])
        self.expect_set_aside('only on node 3', 'node-3/removed-0*')

    def growth_before_all_nodes_are_back(self):
        self.create_on_node_1_and_back_up('grown')
        self.restore((1,), '--restore', self.path('backup'))
        expect_in('topic grow', 'was restored', self.refusal('topic', 'grow', 'grown', '--partitions', '2'))
        for node in ('2', '3'):
            self.run('dev', 'restart', 'node', node)
        self.run('produce', 'grown', input='after\n')
        self.run('topic', 'grow', 'grown', '--partitions', '2')

    def emptied_log_and_a_replica_that_was_down(self):
        self.run('topic', 'create', 'emptied', '--partitions', '1', '--replicas', '3')
        self.run('produce', 'emptied', input='a\nb\n')
        wait_until('node 3 has the records', HANG_SECONDS, lambda: self.holders('a', 'node-3/emptied-0'))
        self.run('quorum', 'backup', self.path('backup'))
        self.run('dev', 'kill', 'node', '3')
        self.run('produce', 'emptied', input='c\nd\ne\n')
        self.run('topic', 'trim', 'emptied', '--before', 'end', '--yes')
        self.restore((1, 2, 3), '--restore', self.path('backup'))
        self.run('produce', 'emptied', input='new\n')
        expect('the records', '5 new\n', self.run('consume', 'emptied', '--exit', '--format', '%o %s\\n'))

    def node_that_loses_records_after_it_has_reported_them(self):
        self.run('topic', 'create', 'reported', '--partitions', '30', '--replicas', '3', '-c', 'min.insync.replicas=3')
        self.run('produce', 'reported', '-K', ':', input=''.join(f'{i}:{i}\n' for i in range(300)))
        self.restore((1, 2), '--recover')
        self.run('dev', 'kill', 'node', '1')
        wait_until('node 1 is fenced', HANG_SECONDS, lambda: 'event=broker_fenced broker=1 ' in self.run(
            'dev', 'logs', 'controller', '101', '-n', '100').rpartition('event=metadata_restored')[2])
        for path in glob.glob(self.path('data', 'node-1', 'reported-*')):
            shutil.rmtree(path)
        for node in ('3', '1'):
            self.run('dev', 'restart', 'node', node)
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))
        expect('the number of records', 300, len(self.run('consume', 'reported', '--exit').split()))

    def deletion_in_a_survivors_log(self):
        self.run('topic', 'create', 'deleted', '--partitions', '1', '--replicas', '3', '-c', 'min.insync.replicas=3')
        self.run('produce', 'deleted', input='perhaps not deleted\n')
        self.run('dev', 'kill', 'node', '3')
        self.run('topic', 'delete', 'deleted', '--yes')
        self.restore((1, 2, 3), '--recover')
        expect_in('millrace status', 'deleted-0', self.problems())
        expect('the copy', ['deleted-0'], self.holders('perhaps not deleted', 'node-3/deleted-0*'))


def run(suite):
    cluster = Restores()
    try:
        for step in (cluster.start, cluster.sole_replica_on_a_new_disk, cluster.node_that_comes_after_the_elections,
                     cluster.disk_that_comes_after_the_elections,
                     cluster.node_that_is_removed_before_the_elections_and_returns,
                     cluster.growth_before_all_nodes_are_back, cluster.emptied_log_and_a_replica_that_was_down,
                     cluster.node_that_loses_records_after_it_has_reported_them, cluster.deletion_in_a_survivors_log):
            if not suite.test(step.__name__.replace('_', ' '), step):
                break
    finally:
        cluster.stop()
