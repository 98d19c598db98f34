"""A transaction that hangs makes the cluster unhealthy, `txn ls` lists it, and `txn abort` ends it."""
import contextlib
import json
import os
import subprocess
import tempfile

import batch
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, await_equal, wait_until
from ports import cluster_port
from suite import BUILD, command, expect, expect_in

SECONDS = 120
TIMEOUT_MS = 1000
TRANSACTIONAL = 16  # in the attributes of a batch
FUTURE_EPOCH = 1 << 30
OPEN_ACLS = ('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
             'allow.everyone.if.no.acl.found=true')


class Site:
    """One node, on which the transaction `import` hangs in both partitions of `clicks`, before a plain record."""

    def __init__(self, stack, *settings):
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix='hanging-', dir=BUILD))
        self.cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        stack.callback(self.cluster.dev, 'down')
        settings = (f'transaction.max.timeout.ms={TIMEOUT_MS}', 'transaction.state.log.num.partitions=1', *settings)
        command([MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--nodes', '1', '--controllers', '1', '--port',
                 str(cluster_port()), *(word for each in settings for word in ('--set', each))], UP_SECONDS)
        self.run('topic', 'create', 'clicks', '--partitions', '2')
        with wire.Connection(self.cluster.bootstrap) as connection:
            self.producer_id = wait_until('an open transaction', SECONDS, lambda: self.hang(connection))['producer_id']
        self.run('produce', 'clicks', '--partition', '0', input='later\n')

    @staticmethod
    def hang(connection):
        """A marker with a coordinator epoch from the future makes a partition refuse the real coordinator's."""
        connection.ask('FindCoordinator', 3, key='import', key_type=1)
        started = connection.ask('InitProducerId', 4, transactional_id='import', transaction_timeout_ms=TIMEOUT_MS)
        if started['error_code'] != 0:
            return None
        producer = {key: started[key] for key in ('producer_id', 'producer_epoch')}
        connection.ask('WriteTxnMarkers', 1, markers=[{
            **producer, 'transaction_result': False, 'coordinator_epoch': FUTURE_EPOCH,
            'topics': [{'name': 'clicks', 'partition_indexes': [0, 1]}]}])
        data = batch.build([b'hangs'], producer_id=started['producer_id'], epoch=started['producer_epoch'], sequence=0,
                           attributes=TRANSACTIONAL)
        answer = connection.ask('Produce', 12, transactional_id='import', acks=-1, timeout_ms=30000, topic_data=[
            {'name': 'clicks', 'partition_data': [{'index': index, 'records': data} for index in (0, 1)]}])
        errors = [row['error_code'] for row in answer['responses'][0]['partition_responses']]
        return producer if errors == [0, 0] else None

    def run(self, *words, code=0, **options):
        done = subprocess.run([MILLRACE, '-b', self.cluster.bootstrap, *words], capture_output=True, text=True,
                              timeout=SECONDS, check=False, **options)
        if code is not None:
            expect(f'exit code of {words} ({done.stderr})', code, done.returncode)
        return done

    def listed(self):
        return [(row['id'], row['state'], row['producer_id'], row['partitions'])
                for row in json.loads(self.run('txn', 'ls', '-o', 'json').stdout)['transactions']]

    def await_problem(self):
        wait_until('the problem', SECONDS, lambda: 'a transaction hangs' in self.run('status', code=None).stdout)
        expect_in('status', 'a transaction hangs in clicks-', self.run('status', code=1).stdout)
        expect('records before the abort', '', self.run('consume', 'clicks', '--exit', '--timeout', '3', code=1).stdout)

    def expect_refusal_while_hidden(self):
        """A user who cannot see the id cannot know whether the transaction is being committed."""
        self.run('acl', 'add', 'owner', 'Write', 'txn:import')
        await_equal('the hidden id', [(None, 'Hanging', self.producer_id, 'clicks/0,1')], self.listed)
        expect_in('the refusal', 'needs Describe on that id',
                  self.run('txn', 'abort', '--producer', str(self.producer_id), '--yes', code=1).stderr)
        self.run('acl', 'add', 'ANONYMOUS', 'Write', 'txn:import')
        await_equal('the visible id', [('import', 'Hanging', self.producer_id, 'clicks/0,1')], self.listed)

    def expect_recovered(self):
        self.run('status')
        expect('transactions', [], self.listed())
        expect('records after the abort', 'later\n', self.run('consume', 'clicks', '--exit').stdout)


def hanging_transactions_are_reported_listed_and_aborted():
    with contextlib.ExitStack() as stack:
        known, forgotten = Site(stack, *OPEN_ACLS), Site(stack, 'transactional.id.expiration.ms=5000')

        known.await_problem()
        await_equal('the transactions', [('import', 'Hanging', known.producer_id, 'clicks/0,1')], known.listed)
        expect_in('another producer', 'has no hanging transaction',
                  known.run('txn', 'abort', '--producer', str(known.producer_id + 1), '--yes', code=1).stderr)
        for wrong in ('import', str((1 << 64) + known.producer_id)):
            known.run('txn', 'abort', '--producer', wrong, '--yes', code=2)
        known.expect_refusal_while_hidden()
        known.run('txn', 'abort', 'import', '--yes')
        known.expect_recovered()

        forgotten.await_problem()
        await_equal('those without an id', [(None, 'Hanging', forgotten.producer_id, 'clicks/0,1')], forgotten.listed)
        forgotten.run('txn', 'abort', '--producer', str(forgotten.producer_id), '--yes')
        forgotten.expect_recovered()
