"""Schema validation with real processes and clients, and where it meets queues, ACLs, quotas and mirrors. The cases of
failing servers are in tests/sim/tests/test_sim_schemas.c."""
import json
import os
import pathlib
import subprocess

import batch
import clients
from cluster import MILLRACE, Cluster, await_equal, wait_until
from lag_agreement import accepted
from suite import HANG_SECONDS, HERE, command, expect, expect_in
from transactions import TRANSACTIONAL
from upgrade import LoadedCluster

VALIDATE = 'confluent.value.schema.validation=true'
LINES = ('-D', r'\n')


def framed(number):
    """A line for `millrace produce` with LINES. The number is below 128, and is not that of a line break."""
    return f'\0\0\0\0{chr(number)}payload\n'


class Validating(LoadedCluster):
    def attempt(self, *words, text=''):
        return subprocess.run([MILLRACE, *words], input=text, capture_output=True, text=True, check=False,
                              timeout=2 * HANG_SECONDS, cwd=self.home, env=self.environment)

    def send(self, topic, text, *options):
        self.run(*options, 'produce', topic, *LINES, '--timeout', str(HANG_SECONDS // 2), input=text)

    def expect_refusal(self, topic, text, cause, *options):
        errors = self.attempt(*options, 'produce', topic, *LINES, '--timeout', str(HANG_SECONDS), text=text).stderr
        expect_in('the error', 'INVALID_RECORD', errors)
        expect_in('its cause', cause, errors)

    def register(self, subject, number):
        version = {'subject': subject, 'version': number}
        key = {'keytype': 'SCHEMA', **version, 'magic': 1}
        self.run('produce', '_schemas', '-K', '|',
                 input=f'{json.dumps(key)}|{json.dumps({**version, "id": number, "schema": json.dumps("bytes")})}\n')

    def await_validation(self, topic):
        """The leader may learn of a setting after the command that has changed it returns."""
        wait_until(f'the validation of {topic}', HANG_SECONDS,
                   lambda: 'INVALID_RECORD' in self.attempt('produce', topic, '-p', '0', text='text\n').stderr)

    def warnings(self):
        """Which of the warnings about _schemas `doctor` has."""
        findings = json.loads(self.attempt('doctor', '-o', 'json').stdout)['findings']
        return [words for words in ('does not exist', 'cleanup.policy=compact', 'remote.backup', '2 partitions')
                if any(each['severity'] == 'warning' and '_schemas' in each['message'] and words in each['message']
                       for each in findings)]


class Steps:
    def __init__(self):
        self.plain, self.secure = Validating(), Validating()

    def bootstrap(self):
        return Cluster(directory=os.path.join(self.plain.home, '.local')).bootstrap

    def doctor_warns_of_a_missing_or_unsafe_topic(self):
        cluster = self.plain
        cluster.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--tiered')
        expect('warnings without a registry', [], cluster.warnings())
        cluster.run('topic', 'create', 'typed', '-p', '1', '-c', VALIDATE)
        await_equal('warnings', ['does not exist'], cluster.warnings)
        cluster.run('topic', 'create', '_schemas', '-p', '2', '-c', 'remote.backup.enable=false')
        await_equal('warnings', ['cleanup.policy=compact', 'remote.backup', '2 partitions'], cluster.warnings)
        expect_in('the question', 'cannot be decoded', cluster.attempt('topic', 'delete', '_schemas').stderr)
        cluster.run('topic', 'delete', '_schemas', '--yes')
        cluster.run('topic', 'create', '_schemas', '-p', '1', '-c', 'cleanup.policy=compact',
                    '-c', 'remote.backup.enable=true')
        await_equal('warnings', [], cluster.warnings)

    def the_command_is_told_why_a_record_is_refused(self):
        cluster = self.plain
        cluster.register('typed-value', 1)
        cluster.register('other-value', 2)
        cluster.send('typed', framed(1))
        cluster.expect_refusal('typed', 'text\n', 'has no schema id')
        cluster.expect_refusal('typed', framed(2), 'not registered for this topic')
        expect('stored', framed(1), cluster.run('consume', 'typed', '--exit', '-f', '%s\\n'))

    def an_open_transaction_among_the_schemas_refuses_no_id_for_good(self):
        cluster, nodes = self.plain, Cluster(directory=os.path.join(self.plain.home, '.local'))
        given = accepted(nodes, 'InitProducerId', 4, transactional_id='open', transaction_timeout_ms=600000,
                         producer_id=-1, producer_epoch=-1)
        number, epoch = given['producer_id'], given['producer_epoch']
        records = batch.build([b'x'], producer_id=number, sequence=0, epoch=epoch, attributes=TRANSACTIONAL, key=b'x')
        accepted(nodes, 'Produce', 12, acks=-1, timeout_ms=5000, transactional_id='open',
                 topic_data=[{'name': '_schemas', 'partition_data': [{'index': 0, 'records': records}]}])
        cluster.register('typed-value', 90)
        done = cluster.attempt('produce', 'typed', *LINES, '--timeout', '1', text=framed(90))
        expect(f'a retriable error: {done.stderr}', (1, False), (done.returncode, 'INVALID_RECORD' in done.stderr))
        accepted(nodes, 'EndTxn', 5, transactional_id='open', producer_id=number, producer_epoch=epoch, committed=False)
        cluster.send('typed', framed(90))

    def librdkafka_loses_only_its_invalid_records(self):
        self.plain.run('topic', 'create', 'burst', '-p', '1', '-c', VALIDATE)
        errors = json.loads(command([clients.venv_python(), os.path.join(HERE, 'clients', 'validated_producer.py'),
                                     self.bootstrap(), 'burst', '101', '125'], HANG_SECONDS))
        expect('errors', {str(number): None if number % 10 else 'INVALID_RECORD' for number in range(101, 126)}, errors)
        stored = self.plain.run('consume', 'burst', '--exit', '-f', '%s').split('\0')
        expect('stored ids', [number for number in range(101, 126) if number % 10],
               [ord(each) for each in stored if each])

    def dead_letters_are_not_validated(self):
        cluster = self.plain
        cluster.run('queue', 'create', 'jobs', '-p', '1')
        cluster.run('topic', 'set', 'dlq.jobs', VALIDATE)
        cluster.await_validation('dlq.jobs')
        cluster.send('jobs', 'poison\n')
        cluster.run('consume', 'jobs', '--queue', '--ack', 'reject', '-c', '1')
        wait_until('the dead letter', HANG_SECONDS, lambda: 'poison' in cluster.run('consume', 'dlq.jobs', '--exit'))

    def a_redrive_stops_at_an_invalid_letter_and_goes_on_in_other_partitions(self):
        def redrive():
            done = cluster.attempt('queue', 'redrive', 'mixed', '-o', 'json')
            expect_in('the obstacle', 'cannot return the record at offset 5 of dlq.mixed-0', done.stderr)
            return [json.loads(done.stdout)[count] for count in ('returned', 'remaining')]

        cluster = self.plain
        cluster.run('queue', 'create', 'mixed', '-p', '2')
        cluster.register('mixed-value', 8)
        cluster.run('produce', 'mixed', *LINES, '-p', '0', input=framed(8) * 5 + 'poison\n' + framed(8))
        cluster.run('produce', 'mixed', *LINES, '-p', '1', input=framed(8) * 2)
        cluster.run('consume', 'mixed', '--queue', '--ack', 'reject', '-c', '9')
        await_equal('the dead letters', 9, lambda: cluster.run('consume', 'dlq.mixed', '--exit').count('\n'))
        cluster.run('topic', 'set', 'mixed', VALIDATE)
        cluster.await_validation('mixed')
        expect('returned and remaining', [7, 2], redrive())
        expect('in a second run', [0, 2], redrive())
        expect('valid records', 8 + 7, cluster.run('consume', 'mixed', '--exit').count('payload'))

    def a_mirror_is_validated_only_after_its_promotion(self):
        target = self.secure
        target.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--secure')
        links = pathlib.Path(target.home, '.local', 'links')
        links.mkdir(exist_ok=True)
        (links / 'old.properties').write_text(f'bootstrap.servers={self.bootstrap()}\n', encoding='utf-8')
        self.plain.run('topic', 'create', 'copied', '-p', '1')
        target.run('mirror', 'add', 'old', 'copied', '_schemas')
        target.run_until_done('topic', 'set', 'copied', VALIDATE)
        self.plain.send('copied', 'text\n')
        await_equal('the copy', 'text\n', lambda: target.attempt('consume', 'copied', '--exit').stdout)
        self.plain.register('copied-value', 3)
        await_equal('the copy of _schemas', True,
                    lambda: 'copied-value' in target.attempt('consume', '_schemas', '--exit').stdout)
        target.run('mirror', 'accept', 'old', 'default_differs:remote.backup.enable',
                   'setting_not_copied:_schemas/remote.backup.enable', '--yes')
        target.run('mirror', 'promote', 'old', '--yes', '--timeout', str(HANG_SECONDS // 2))
        target.send('copied', framed(3))
        target.expect_refusal('copied', 'text\n', 'has no schema id')

    def a_producer_needs_no_right_or_quota_for_the_schemas(self):
        cluster, alice = self.secure, ('--profile', 'alice')
        cluster.environment['HOME'] = cluster.home  # profiles are stored there
        cluster.run('user', 'create', 'alice', '--password-file', '-', input='alice-secret\n')
        cluster.run('acl', 'add', 'alice', 'producer', 'topic:copied')
        cluster.run('profile', 'add', 'alice', '--user', 'alice', '--password-file', '-', input='alice-secret\n')
        cluster.run('quota', 'set', 'user:*', 'fetch=1B/s')
        for number in (4, 5, 6):
            cluster.register('copied-value', number)
            cluster.send('copied', framed(number), *alice)
        cluster.expect_refusal('copied', framed(7), 'not registered for this topic', *alice)


def run(suite):
    steps = Steps()
    try:
        for step in (steps.doctor_warns_of_a_missing_or_unsafe_topic, steps.the_command_is_told_why_a_record_is_refused,
                     steps.an_open_transaction_among_the_schemas_refuses_no_id_for_good,
                     steps.dead_letters_are_not_validated,
                     steps.a_redrive_stops_at_an_invalid_letter_and_goes_on_in_other_partitions,
                     steps.a_mirror_is_validated_only_after_its_promotion,
                     steps.a_producer_needs_no_right_or_quota_for_the_schemas):
            if not suite.test(step.__name__.replace('_', ' '), step):
                return
        suite.test('librdkafka loses only its invalid records', steps.librdkafka_loses_only_its_invalid_records)
    finally:
        steps.secure.stop()
        steps.plain.stop()
