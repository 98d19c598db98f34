"""Backups as an operator sees them: the cluster's default, `store backup`, purges, and what `doctor` shows of a store
that refuses one server. The store is a mock of S3 on the loopback address."""
import http.server
import json
import pathlib
import re
import shutil
import threading
import urllib.parse

from cluster import await_equal
from mirror_pair import Side
from ports import cluster_port
from stores import clean_environment
from suite import expect, expect_in
from topic_undelete import Undelete


class Requests(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def respond(self):
        url = urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        with self.server.lock:
            status, body = self.perform(url.path.removeprefix('/bucket/'), dict(urllib.parse.parse_qsl(url.query)),
                                        body)
        body = body if status < 300 else f'<Error><Code>{body}</Code></Error>'.encode()
        self.send_response(status)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = respond

    def perform(self, name, query, body):
        objects = self.server.objects
        if (re.search(r'Credential=(\w+)', self.headers['Authorization'])[1], self.command) in self.server.denied:
            return 403, 'AccessDenied'
        if self.command == 'POST' or 'x-amz-checksum-crc32c' in self.headers:
            return 400, 'InvalidArgument'
        if self.command != 'GET':
            objects[name] = body
            if self.command == 'DELETE':
                del objects[name]
            return 200, b''
        if query:
            rows = ''.join(f'<Contents><Key>{key}</Key><Size>{len(objects[key])}</Size>'
                           '<LastModified>2020-01-01T00:00:00Z</LastModified></Contents>' for key in sorted(objects))
            return 200, f'<ListBucketResult>{rows}<IsTruncated>false</IsTruncated></ListBucketResult>'.encode()
        if name not in objects:
            return 404, 'NoSuchKey'
        part = re.fullmatch(r'bytes=(\d+)-(\d+)', self.headers.get('Range', ''))
        return (206, objects[name][int(part[1]):int(part[2]) + 1]) if part else (200, objects[name])


class Bucket(http.server.ThreadingHTTPServer):
    """It takes only MD5 checksums, and refuses the pairs of an access key and a method that are in `denied`."""

    def __init__(self):
        super().__init__(('127.0.0.1', 0), Requests)
        self.objects, self.denied, self.lock = {}, set(), threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def names(self, part):
        with self.lock:
            return [name for name in self.objects if part in name]


class BackedUp(Undelete):
    def __init__(self, bucket):
        super().__init__()
        self.bucket = bucket
        self.environment = clean_environment()

    def launch(self, *words):
        settings = [f'--set=remote.storage.s3.endpoint=http://127.0.0.1:{self.bucket.server_port}',
                    '--set=offsets.topic.num.partitions=2',
                    '--set=share.coordinator.state.topic.num.partitions=1', '--set=remote.upload.interval.ms=3600000',
                    '--set=remote.backup.topic.interval.ms=3600000', '--set=auto.create.topics.enable=true']
        for option, key in (('--set', 'node'), ('--set-controller', 'controller')):
            path = pathlib.Path(self.home, key + '.credentials')
            path.write_text(f'aws_access_key_id={key}\naws_secret_access_key=secret\n')
            settings += [f'{option}=remote.storage.s3.credentials.file={path}',
                         f'{option}=remote.backup.interval.ms=3600000']
        self.is_up = True
        self.run('dev', 'up', '--port', str(cluster_port()), '--controllers', '1', '--nodes', '2', *settings,
                 settings[0].replace('--set', '--set-controller'), *words)

    def profile(self, key):
        return re.search(f'^{key}=(.*)', pathlib.Path(self.home, '.local', 'profile').read_text(), re.MULTILINE)[1]

    def setting(self, topic, key):
        return self.json('config', 'get', 'topic', topic, key)['configs'][0]['value']

    def doctor(self):
        """The exit code, and who is refused. The command is given only the nodes."""
        done = self.attempt('doctor', '--bootstrap', self.profile('bootstrap'), '-o', 'json')
        return done.returncode, {each['subject'].split()[0] for each in json.loads(done.stdout)['findings']
                                 if 'AccessDenied' in each['message']}

    def doctor_shows_why_a_new_store_cannot_be_written(self):
        self.bucket.denied = {('controller', 'PUT'), ('node', 'PUT')}
        self.launch('--set=remote.storage.url=s3://bucket', '--set-controller=remote.storage.url=s3://bucket')
        await_equal('the findings', (1, {'controller'}), self.doctor)
        self.run('topic', 'create', 'early', '-p', '2')
        self.bucket.denied = set()
        self.create(2)

    def the_default_covers_every_topic_without_a_setting(self):
        self.run('topic', 'create', 'cache', '-c', 'remote.backup.enable=false')
        self.run('queue', 'create', 'jobs', '-c', 'retention.ms=123456789', '-c', 'remote.undelete.ms=7654321')
        Side(self.profile('bootstrap')).ask('Metadata', 12, topics=[{'name': 'automatic'}],
                                            allow_auto_topic_creation=True)
        self.run_until_done('topic', 'describe', 'automatic')
        self.run('topic', 'create', 'secret')  # returns when every node has the metadata
        covered = {'early': True, 'jobs': True, 'dlq.jobs': True, 'automatic': True, 'cache': False, 'events': False}
        await_equal('the topics with copies', covered,
                    lambda: {name: self.setting(name, 'remote.backup.enable') == 'true' for name in covered})
        expect('the settings of the queue', ['123456789', '7654321', '-1', '7654321'],
               [self.setting(name, key) for name in ('jobs', 'dlq.jobs')
                for key in ('retention.ms', 'remote.undelete.ms')])
        expect('topics that are not covered', 1, self.json('store', 'backup')['topics_not_covered'])

    def a_refusal_of_one_role_fails_doctor_and_a_backup(self):
        for role in ('controller', 'node'):
            self.bucket.denied = {(role, 'PUT')}
            expect('the findings', (1, {role}), self.doctor())
            self.run('produce', 'early', input='refused\n')
            expect_in('the error', 'incomplete', self.refusal('store', 'backup', '--timeout', '2s'))
            self.bucket.denied = set()
            self.run('store', 'backup')
            await_equal('the findings', (0, set()), self.doctor)

    def a_purge_succeeds_only_when_the_objects_are_gone(self):
        self.run('produce', 'secret', input='one\n')
        self.run('store', 'backup')
        topic_id = self.json('topic', 'describe', 'secret')['topics'][0]['topic_id']
        self.bucket.denied = {('node', 'DELETE')}
        await_equal('the refusal is shown', True, lambda: 'AccessDenied' in self.refusal(
            'topic', 'delete', 'secret', '--purge', '--yes', '--timeout', '2s'))
        self.bucket.denied = set()
        self.run('topic', 'delete', 'secret', '--purge', '--yes')
        expect('its objects', [], self.bucket.names(topic_id))

    def a_moved_directory_needs_no_claim(self):
        data, old = pathlib.Path(self.home, '.local', 'data'), pathlib.Path(self.home, 'old')
        self.run('dev', 'down')
        for directory in list(data.glob('controller-*')):
            shutil.copytree(directory.rename(old), directory)
        shutil.rmtree(old)
        self.run('dev', 'up')
        self.run('store', 'backup')
        self.run('status', '--wait')

    def a_restore_has_all_that_preceded_the_backup(self):
        topics = ('early', 'jobs', 'dlq.jobs', 'automatic', 'events', 'newest')
        self.run('topic', 'create', 'newest')
        for topic in topics:
            self.run('produce', topic, input='last\n')
        self.run('store', 'backup')
        self.bucket.denied = {('controller', 'PUT'), ('node', 'PUT')}
        cluster_id = self.profile('cluster.id')
        self.run('dev', 'down', '--purge', '--yes')
        self.bucket.denied = set()
        self.launch('--store', 's3://bucket', '--restore-from-store', cluster_id)
        for topic in topics:
            expect_in(topic, 'last', self.run('consume', topic, '--from', 'beginning', '--exit'))
        expect('topics that are not covered', 1, self.json('store', 'backup')['topics_not_covered'])

    def a_purge_fails_while_the_old_cluster_has_a_copy(self):
        self.run('config', 'unset', 'cluster', 'log.deletion.paused')
        await_equal('the remedy is shown', True, lambda: 'remote.old.cluster.gone' in self.refusal(
            'topic', 'delete', 'newest', '--purge', '--yes', '--timeout', '2s'))

    def a_backup_reports_records_that_are_held_back(self):
        self.run('topic', 'create', 'held', '-c', 'remote.storage.enable=true', '-c', 'remote.log.copy.disable=true')
        expect('partitions', 0, self.json('store', 'backup')['partitions_held_back'])
        self.run('produce', 'held', input='one\n')
        expect_in('the warning', 'lacks records of 1 tiered partition', self.attempt('store', 'backup').stderr)


def run(suite):
    with Bucket() as bucket:
        cluster = BackedUp(bucket)
        try:
            for step in (cluster.doctor_shows_why_a_new_store_cannot_be_written,
                         cluster.the_default_covers_every_topic_without_a_setting,
                         cluster.a_refusal_of_one_role_fails_doctor_and_a_backup,
                         cluster.a_purge_succeeds_only_when_the_objects_are_gone,
                         cluster.a_moved_directory_needs_no_claim, cluster.a_restore_has_all_that_preceded_the_backup,
                         cluster.a_purge_fails_while_the_old_cluster_has_a_copy,
                         cluster.a_backup_reports_records_that_are_held_back):
                if not suite.test(step.__name__.replace('_', ' '), step):
                    break
        finally:
            cluster.stop()
            bucket.shutdown()
