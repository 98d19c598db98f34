"""The commands for deleted tiered topics, and for a store that is damaged or never worked, on one node with a folder
as its store. tiering.py compares the records."""
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

from cluster import MILLRACE, await_equal, wait_until
from ports import free_port
from suite import HANG_SECONDS, ServerProcess, expect, expect_in
from upgrade import LoadedCluster


class Undelete(LoadedCluster):
    def json(self, *words):
        return json.loads(self.run(*words, '-o', 'json'))

    def attempt(self, *words):
        return subprocess.run([MILLRACE, *words], capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              cwd=self.home, env=self.environment)

    def deleted(self):
        """Without those that are being erased, which takes half a minute."""
        return [topic for topic in self.json('topic', 'ls', '--deleted')['deleted_topics'] if not topic['erasing']]

    def create(self, partitions):
        """Retries, because the controller refuses a tiered topic until it has marked the store."""
        self.run_until_done('topic', 'create', 'events', '-p', str(partitions), '-c', 'remote.storage.enable=true',
                            '--replicas', '1', '--if-not-exists')

    def start(self):
        self.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--tiered', '--set=remote.local.keep.ms=0',
                '--set=remote.upload.interval.ms=200', '--set=remote.log.manager.task.interval.ms=200',
                '--set=remote.backup.topic.interval.ms=3600000')

    def one_of_two_namesakes_is_chosen_by_its_id(self):
        for partitions in (1, 2):
            self.create(partitions)
            expect('the time to undelete', 86_400_000,
                   self.json('topic', 'delete', 'events', '--yes')['topics'][0]['undelete_ms'])
        ids = {topic['partitions']: topic['topic_id'] for topic in self.deleted()}
        expect_in('the table', ids[2], self.run('topic', 'ls', '--deleted'))
        expect_in('an ambiguous name', '--id', self.refusal('topic', 'undelete', 'events'))
        expect_in('too many replicas', '--replicas',
                  self.refusal('topic', 'undelete', 'events', '--id', ids[2], '-r', '2'))
        self.run('topic', 'undelete', 'events', '--id', ids[2], '--dry-run')
        expect('deleted topics after a dry run', 2, len(self.deleted()))
        expect('partitions', 2, self.json('topic', 'undelete', 'events', '--id', ids[2])['partitions'])
        expect_in('a name that is taken', '--as', self.refusal('topic', 'undelete', 'events'))
        expect('the new name', 'older', self.json('topic', 'undelete', 'events', '--as', 'older', '--dry-run')['name'])

    def a_purge_erases_the_topic_and_then_its_deleted_namesakes(self):
        self.run('topic', 'delete', 'events', '--purge', '--yes')
        expect('partitions of the deleted topics', [1], [topic['partitions'] for topic in self.deleted()])
        self.run('topic', 'delete', 'events', '--purge', '--yes')
        expect('deleted topics', [], self.deleted())
        expect_in('a purged topic', 'cannot undelete', self.refusal('topic', 'undelete', 'events'))
        expect_in('an unknown name', 'does not exist', self.refusal('topic', 'delete', 'other', '--purge', '--yes'))

    def a_purge_that_must_wait_says_so(self):
        for paused in (True, False):
            self.run('config', 'set', 'cluster', f'log.deletion.paused={str(paused).lower()}')
            self.create(1)
            done = self.attempt('topic', 'delete', 'events', '--purge', '--yes')
            expect(f'the exit code and the error in {done.stderr!r}', (int(paused), paused),
                   (done.returncode, 'still in the store' in done.stderr))

    def partitions_without_a_whole_copy_are_named(self):
        def manifests(partition):
            return glob.glob(f'{self.home}/.local/store/*/cluster/copy/{topic_id}/{partition}/manifest/*')
        self.run('topic', 'create', 'accounts', '-p', '2', '-c', 'remote.backup.enable=true')
        topic_id = self.json('topic', 'describe', 'accounts')['topics'][0]['topic_id']
        self.run('store', 'backup')
        expect('copies of the empty partitions', True, bool(manifests(0) and manifests(1)))
        self.run('topic', 'set', 'accounts', 'remote.backup.enable=false')
        self.run('topic', 'delete', 'accounts', '--yes')
        expect('records', [None], [topic['records'] for topic in self.deleted()])
        expect('partitions without a copy', [], self.json('topic', 'undelete', 'accounts')['partitions_without_copy'])
        self.run('topic', 'delete', 'accounts', '--yes')
        for path in manifests(1):
            os.remove(path)
        done = self.attempt('topic', 'undelete', 'accounts', '-o', 'json')
        expect('the result', (1, [1]), (done.returncode, json.loads(done.stdout)['partitions_without_copy']))
        expect_in('the error', 'are empty: 1', done.stderr)

    def a_deletion_warns_of_what_is_not_uploaded(self):
        self.run('topic', 'create', 'disabled', 'lagging', '-p', '1', '-c', 'remote.storage.enable=true')
        self.run('topic', 'set', 'disabled', 'remote.log.copy.disable=true')
        self.run('topic', 'set', 'lagging', 'remote.copy.lag.ms=3600000')
        for topic in ('disabled', 'lagging'):
            self.run('produce', topic, input='one\n')
        notes = self.attempt('topic', 'delete', 'disabled', 'lagging', '--yes').stderr
        warnings = [note for note in notes.splitlines() if 'warning' in note]
        expect(f'the warnings in {notes!r}', [True, True], ['of disabled' in note for note in warnings])
        expect_in('the reason', 'uploads were disabled', warnings[1])
        self.run('topic', 'undelete', 'lagging')
        await_equal('the records of the other', ['one'], lambda: self.records('lagging'))
        expect_in('the warning', 'no earlier backups', self.attempt('topic', 'empty', 'lagging', '--yes').stderr)
        self.run('topic', 'delete', 'disabled', 'lagging', '--purge', '--yes')

    def records(self, topic):
        return sorted(self.run('consume', topic, '--from', 'beginning', '--exit').split())

    def create_backed_up(self, topic):
        """Returns its records, most of which are newer than its last backup."""
        self.run('topic', 'create', topic, '-p', '2', '-c', 'remote.backup.enable=true',
                 '-c', 'remote.backup.retention.ms=86400000')
        self.run('produce', topic, input='early\n' * 100)
        self.run('store', 'backup')
        self.run('produce', topic, input='late\n' * 900)
        return ['early'] * 100 + ['late'] * 900

    def an_undelete_brings_back_the_last_hour(self):
        records = self.create_backed_up('invoices')
        done = self.attempt('topic', 'delete', 'invoices', '--yes')
        expect(f'a warning in {done.stderr!r}', (0, False), (done.returncode, 'warning' in done.stderr))
        done = self.attempt('topic', 'undelete', 'invoices')
        expect(f'the notes {done.stderr!r}', (0, False, True),
               (done.returncode, 'warning' in done.stderr, 'backups were written' in done.stderr))
        await_equal('the records', records, lambda: self.records('invoices'))
        self.run('topic', 'delete', 'invoices', '--purge', '--yes')

    def an_emptied_topic_is_restored_beside_itself(self):
        def copies():
            return self.json('topic', 'describe', 'ledger')['topics'][0]['backup']['copies']
        records = self.create_backed_up('ledger')
        topic_id = self.json('topic', 'describe', 'ledger')['topics'][0]['topic_id']
        undo = self.attempt('topic', 'empty', 'ledger', '--yes').stderr.split('topic restore')[1].split()
        for _ in range(3):
            self.run('produce', 'ledger', input='new\n')
            self.run('store', 'backup')
        expect_in('the preview', '1000 offsets', self.attempt('topic', 'restore', *undo).stderr)
        await_equal('the restored records', records, lambda: self.records('ledger-old'))
        expect_in('a second restore', 'already exists', self.refusal('topic', 'restore', *undo))
        expect('the live records', ['new'] * 3, self.records('ledger'))

        await_equal('the newest listed copy', 3, lambda: copies()[0]['records'])
        expect_in('the description', 'BACKUP-BEFORE', self.run('topic', 'describe', 'ledger'))
        listed = copies()[1]
        self.run('topic', 'restore', 'ledger', '--before', str(listed['before_ms']), '--as', 'listed')
        await_equal('the records of a listed copy', listed['records'], lambda: len(self.records('listed')))
        for words, text in ((('2020-01-01T00:00Z', '--as', 'x'), 'no backup from before'),
                            (('now', '--as', 'listed'), '--as'), (('soon', '--as', 'x'), 'is not a time'),
                            (('2999-01-01T00:00Z', '--as', 'x'), 'future')):
            done = self.attempt('topic', 'restore', 'ledger', '--before', *words)
            expect(f'a refusal in {done.stderr!r}', (True, True), (done.returncode != 0, text in done.stderr))

        self.run('topic', 'delete', 'ledger', 'listed', '--purge', '--yes')
        expect('objects after a purge', [], [path for path in pathlib.Path(self.home, '.local', 'store').glob(
            f'*/cluster/copy/{topic_id}/**/*') if path.is_file()])
        expect('the restored records', records, self.records('ledger-old'))
        self.run('topic', 'delete', 'ledger-old', '--purge', '--yes')

    def copy_folder(self, topic):
        topic_id = self.json('topic', 'describe', topic)['topics'][0]['topic_id']
        return next(pathlib.Path(self.home, '.local', 'store').glob(f'*/cluster/copy/{topic_id}/0'))

    def a_restore_that_passes_over_a_damaged_copy_says_so(self):
        self.run('topic', 'create', 'bills', '-p', '1', '-c', 'remote.backup.enable=true',
                 '-c', 'remote.backup.retention.ms=86400000')
        for _ in range(3):
            self.run('produce', 'bills', input='one\n')
            self.run('store', 'backup')

        def copies():
            return self.json('topic', 'describe', 'bills')['topics'][0]['backup']['copies']
        await_equal('the newest listed copy', 3, lambda: copies()[0]['records'])
        max(self.copy_folder('bills').glob('manifest/*')).write_bytes(b'damaged')
        done = self.attempt('topic', 'restore', 'bills', '--before', 'now', '--as', 'bills-new', '-o', 'json')
        expect('the result', (1, [0]), (done.returncode, json.loads(done.stdout)['partitions_with_older_copy']))
        expect_in('the error', 'damaged or incomplete: 0', done.stderr)
        self.run('topic', 'restore', 'bills', '--before', str(copies()[2]['before_ms']), '--as', 'bills-old')

        second = sorted(self.copy_folder('bills').glob('data/*'))[1]
        second.write_bytes(bytes(second.stat().st_size))
        done = self.attempt('topic', 'restore', 'bills', '--before', str(copies()[1]['before_ms']), '--as', 'bills-one')
        expect(f'the result with a damaged data object: {done.stderr}', (1, ['one']),
               (done.returncode, self.records('bills-one')))
        self.run('topic', 'delete', 'bills-one', '--purge', '--yes')

    def a_restore_counts_against_the_mutation_quota(self):
        restore = ('topic', 'restore', 'bills-new', '--before', 'now', '--as')
        self.run('store', 'backup')
        self.run('quota', 'set', 'user:*', 'mutations=0.001/s')
        self.run(*restore, 'first', '--dry-run')
        self.run(*restore, 'first')
        expect_in('the refusal', 'quota is exceeded', self.refusal(*restore, 'second'))
        self.run('quota', 'rm', 'user:*')
        self.run('topic', 'delete', 'bills-new', 'bills-old', 'first', '--purge', '--yes')

    def trims_are_undone_without_doubling_a_record(self):
        self.run('topic', 'create', 'lines', '-p', '2')
        self.run('produce', 'lines', '-p', '0', '--compression', 'zstd', input=''.join(f'{n:02}\n' for n in range(50)))
        undos = [self.attempt('topic', 'trim', 'lines', '-p', '0', '--before', before, '--yes').stderr
                 .split('topic restore')[1].split() for before in ('10', '25')]
        expect('the readable records', [f'{n:02}' for n in range(25, 50)], self.records('lines'))
        for undo in undos:
            self.run('topic', 'restore', *undo)
            self.run('produce', 'lines', '--json', input=self.run('consume', 'lines-old', '--json', '--exit'))
            self.run('topic', 'delete', 'lines-old', '--purge', '--yes')
        expect('the records', [f'{n:02}' for n in range(50)], self.records('lines'))
        expect_in('an unknown name', 'no removal of that name',
                  self.refusal('topic', 'restore', 'lines', '--removal', 'trim-1', '--as', 'x'))
        self.run('topic', 'delete', 'lines', '--purge', '--yes')

    def failing_backups_fail_a_deletion_and_lose_no_emptied_record(self):
        data = self.copy_folder('bills') / 'data'
        shutil.rmtree(data)
        data.touch()
        self.run('produce', 'bills', input='one\n')
        undo = self.attempt('topic', 'empty', 'bills', '--yes').stderr.split('topic restore')[1].split()
        expect('the records after the emptying', [], self.records('bills'))
        expect_in('the restore', 'safe on the nodes', self.refusal('topic', 'restore', *undo, '--timeout', '2s'))
        expect_in('the deletion', 'last backup', self.refusal('topic', 'delete', 'bills', '--yes', '--timeout', '3s'))
        data.unlink()
        self.run('topic', 'restore', *undo)
        expect('the restored records', ['one'] * 4, self.records('bills-old'))
        self.run('topic', 'delete', 'bills', 'bills-old', '--purge', '--yes')

    def a_deleted_topic_expires(self):
        self.create(1)
        self.run('topic', 'set', 'events', 'remote.undelete.ms=1')
        self.run('topic', 'delete', 'events', '--yes')
        await_equal('deleted topics', [], self.deleted)

    def a_repair_lists_the_missing_records_and_gives_them_up(self):
        self.create(1)
        self.run('topic', 'set', 'events', 'local.retention.ms=1')
        self.run('produce', 'events', input='one\ntwo\n')
        await_equal('the local start', 2, lambda: self.json('topic', 'describe', 'events', '--offsets')
                    ['topics'][0]['partitions'][0]['tiering']['local_start_offset'])
        expect('the partitions with a loss', [], self.json('store', 'claim', '--yes')['partitions'])
        for path in glob.glob(os.path.join(self.home, '.local', 'store', '*/*/0/data/*')):
            with open(path, 'r+b') as file:
                file.write(b'damaged')
        self.refusal('consume', 'events', '--from', 'beginning', '--exit', '--timeout', '2s')
        await_equal('advice to repair', True, lambda: 'store repair' in self.problems())
        expect_in('a damaged object', 'cannot be read', self.refusal('store', 'repair', '--timeout', '2s'))
        for pattern in ('*/cluster/marker/*', '*/*/0/data/*'):
            for path in glob.glob(os.path.join(self.home, '.local', 'store', pattern)):
                os.remove(path)
        expect_in('a loss without consent', 'give them up', self.refusal('store', 'repair'))
        expect_in('consent without a terminal', '--yes', self.refusal('store', 'repair', '--accept-loss'))
        lost = {'topic': 'events', 'partition': 0, 'state': 'lost', 'offsets': 2, 'first_offset': 0, 'last_offset': 1}
        expect('the loss', [lost], self.json('store', 'repair', '--accept-loss', '--yes')['partitions'])
        expect_in('the next repair', 'events-0: 2 offsets from 0 to 1', self.attempt('store', 'repair').stderr)

    def a_repair_that_fails_leaves_no_consent_behind(self):
        self.run('produce', 'events', input='one\ntwo\n')
        await_equal('the local start', 4, lambda: self.json('topic', 'describe', 'events', '--offsets')
                    ['topics'][0]['partitions'][0]['tiering']['local_start_offset'])
        self.run('dev', 'add', 'node')
        self.run('dev', 'kill', 'node', '1')
        expect_in('the notes', 'withdrawn',
                  self.refusal('store', 'repair', '--accept-loss', '--yes', '--timeout', '5s'))
        data = os.path.dirname(glob.glob(os.path.join(self.home, '.local', 'store', '*/*/0/data/*'))[0])
        hidden = os.path.join(self.home, 'hidden')
        os.rename(data, hidden)
        self.run('dev', 'restart', 'node', '1')
        await_equal('advice to repair', True, lambda: 'store repair' in self.problems())
        os.rename(hidden, data)
        expect('the records', ['one', 'two'], self.run('consume', 'events', '--from', 'beginning', '--exit').split())

    def a_repair_outlasts_the_node_that_it_has_asked(self):
        with subprocess.Popen([MILLRACE, 'store', 'repair', '--timeout', '3s', '-o', 'json'], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, cwd=self.home, env=self.environment) as repair:
            expect_in('the first line', 'waiting', repair.stderr.readline())
            self.run('dev', 'kill', 'node', '1')
            expect_in('the report', '"partitions"', repair.communicate(timeout=HANG_SECONDS)[0])

    def the_doctor_finds_a_node_that_uses_a_copy_of_the_store(self):
        local = os.path.join(self.home, '.local')
        expect('the complaint', False, 'copies of the store' in self.attempt('doctor').stdout)
        self.run('dev', 'down')
        shutil.copytree(f'{local}/store', f'{self.home}/other')
        settings = pathlib.Path(local, 'node-1.properties')
        settings.write_text(settings.read_text().replace('/.local/store', '/other'))
        self.run('dev', 'up')
        await_equal('the complaint', True, lambda: 'copies of the store' in self.attempt('doctor').stdout)
        await_equal('the status', True, lambda: 'copies of the store' in self.problems())

    def a_copy_of_the_directory_does_not_run_on_the_original_data(self):
        shutil.copytree(os.path.join(self.home, '.local'), os.path.join(self.home, 'copy'),
                        ignore=shutil.ignore_patterns('data', 'store', '*.pid'))
        expect_in('a copy', 'was copied or moved', self.refusal('dev', 'up', '--dir', 'copy'))


def a_store_that_never_worked_is_explained():
    """The node sees the folder once it exists; the controller has no store, so it never writes the marker."""
    cluster = Undelete()
    store = os.path.join(cluster.home, 'store')

    def finding():
        done = cluster.attempt('doctor', '-o', 'json')
        return next(each['message'] for each in json.loads(done.stdout)['findings'] if each['check'] == 'store')
    try:
        cluster.up(MILLRACE, '--controllers', '1', '--nodes', '1', f'--set=remote.storage.url=file://{store}')
        expect_in('the status', 'not possible until a controller has written', cluster.problems())
        expect_in('the refusal', 'millrace doctor',
                  cluster.refusal('topic', 'create', 'events', '-c', 'remote.storage.enable=true'))
        expect_in('a missing folder', 'does not exist', finding())
        os.mkdir(store)
        expect_in('a folder without a marker', "check the controllers' settings", finding())
        expect('what the probe has written', [], os.listdir(store))
    finally:
        cluster.stop()


def a_restore_names_the_oldest_upload_of_a_topic():
    """The third partition has none."""
    cluster = Undelete()

    def times(offsets):
        settings = glob.glob(f'{cluster.home}/.local/controller-*.properties')[0]
        done = subprocess.run([f'{MILLRACE}-controller', '--config', settings, '--restore-from-store'], check=False,
                              capture_output=True, text=True, timeout=HANG_SECONDS)
        return re.findall(f'events: {offsets} offsets.* last uploaded at (.*)', done.stdout)
    try:
        cluster.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--tiered', '--set=remote.upload.interval.ms=200',
                   '--set-controller=remote.backup.interval.ms=1000')
        cluster.create(3)
        cluster.run('produce', 'events', '-p', '1', input='one\n')
        first, = wait_until('the first upload', HANG_SECONDS, lambda: times(1))
        time.sleep(1)  # the resolution of the report
        cluster.run('produce', 'events', '-p', '0', input='two\n')
        both, = wait_until('the second upload', HANG_SECONDS, lambda: times(2))
        expect_in('the times', f'{first} (some partitions as late as ', both)
    finally:
        cluster.stop()


def compaction_spares_records_that_await_their_backup():
    cluster = Undelete()

    def compacted():
        cluster.run('produce', 'table', '-K', ':', input='key:new\n')
        return 'log_compacted' in cluster.run('dev', 'logs')
    try:
        cluster.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--tiered', '--set=log.cleaner.backoff.ms=200')
        cluster.run('topic', 'create', 'table', '-p', '1', '-c', 'cleanup.policy=compact,delete',
                    '-c', 'segment.ms=500')
        cluster.run_until_done('store', 'backup')
        store = pathlib.Path(cluster.home, '.local', 'store')
        away = store.rename(store.with_name('away'))
        cluster.run('produce', 'table', '-K', ':', input='key:old\n')
        undo = cluster.attempt('topic', 'empty', 'table', '--yes').stderr.split('topic restore')[1].split()
        cluster.run('produce', 'table', '-K', ':', input='key:new\n')
        wait_until('a compaction', HANG_SECONDS, compacted)
        away.rename(store)
        cluster.run('topic', 'restore', *undo, '--timeout', str(HANG_SECONDS))
        expect('the restored records', ['old'], cluster.records('table-old'))
    finally:
        cluster.stop()


def status_explains_a_restore_that_has_gone_wrong():
    """It was run on two controllers, and waits for a second node."""
    cluster = Undelete()
    addresses = {number: f'127.0.0.1:{free_port()}' for number in (1, 2, 3)}
    servers = []

    def words(role, number, voter):
        listener, key = ('PLAINTEXT', 'log.dirs') if role == 'node' else ('CONTROLLER', 'metadata.log.dir')
        settings = (f'node.id={number}', 'cluster.id=AAECAwQFBgcICQoLDA0ODw', f'{key}={cluster.home}/{number}',
                    f'listeners={listener}://{addresses[number]}', f'http.port={free_port()}',
                    f'controller.quorum.voters={voter}@{addresses[voter]}',
                    f'remote.storage.url=file://{cluster.home}/.local/store')
        return [f'{MILLRACE}-{role}', *(word for each in settings for word in ('--set', each))]

    def restore(controller, *options):
        return subprocess.run([*controller, '--restore-from-store', '--nodes', '2', *options], check=False,
                              capture_output=True, text=True, timeout=HANG_SECONDS)
    try:
        cluster.up(MILLRACE, '--controllers', '1', '--nodes', '1', '--tiered',
                   '--set-controller=remote.backup.interval.ms=1000')
        cluster.create(1)
        controllers = [words('controller', number, number) for number in (1, 2)]
        wait_until('a backup', HANG_SECONDS, lambda: 'events' in restore(controllers[0]).stdout)
        expect('exit codes', [0, 0], [restore(each, '--yes').returncode for each in controllers])
        servers += [ServerProcess(each) for each in (*controllers, words('node', 3, 1))]
        wait_until("the node's problem", HANG_SECONDS,
                   lambda: 'restore_waits' in cluster.attempt('status', '-b', addresses[3], '-o', 'json').stdout)
        wait_until("the balancer's state", HANG_SECONDS, lambda: 'a restore is in progress' in
                   cluster.attempt('balance', 'status', '-C', addresses[1]).stdout)
        wait_until('the second quorum', HANG_SECONDS, lambda: 'controllers 1 and 2 lead separate quorums' in
                   cluster.attempt('status', '-C', f'{addresses[1]},{addresses[2]}').stdout)
    finally:
        for server in reversed(servers):
            server.stop()
        cluster.stop()


def run(suite):
    suite.test('status explains a restore that has gone wrong', status_explains_a_restore_that_has_gone_wrong)
    suite.test('a restore names the oldest upload of a topic', a_restore_names_the_oldest_upload_of_a_topic)
    suite.test('a store that never worked is explained', a_store_that_never_worked_is_explained)
    suite.test('compaction spares records that await their backup', compaction_spares_records_that_await_their_backup)
    cluster = Undelete()
    try:
        for step in (cluster.start, cluster.one_of_two_namesakes_is_chosen_by_its_id,
                     cluster.a_purge_erases_the_topic_and_then_its_deleted_namesakes,
                     cluster.a_purge_that_must_wait_says_so, cluster.partitions_without_a_whole_copy_are_named,
                     cluster.a_deletion_warns_of_what_is_not_uploaded, cluster.a_deleted_topic_expires,
                     cluster.an_undelete_brings_back_the_last_hour, cluster.an_emptied_topic_is_restored_beside_itself,
                     cluster.a_restore_that_passes_over_a_damaged_copy_says_so,
                     cluster.a_restore_counts_against_the_mutation_quota,
                     cluster.trims_are_undone_without_doubling_a_record,
                     cluster.failing_backups_fail_a_deletion_and_lose_no_emptied_record,
                     cluster.a_repair_lists_the_missing_records_and_gives_them_up,
                     cluster.a_repair_that_fails_leaves_no_consent_behind,
                     cluster.the_doctor_finds_a_node_that_uses_a_copy_of_the_store,
                     cluster.a_repair_outlasts_the_node_that_it_has_asked,
                     cluster.a_copy_of_the_directory_does_not_run_on_the_original_data):
            if not suite.test(step.__name__.replace('_', ' '), step):
                break
    finally:
        cluster.stop()
