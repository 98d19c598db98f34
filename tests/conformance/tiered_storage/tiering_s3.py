"""The tests of tiering.py on MinIO over HTTPS, some of them on SeaweedFS, and those that only S3 needs."""
import re
import subprocess

import stores
from cluster import MILLRACE, await_equal, wait_until
from ports import free_port
from suite import HANG_SECONDS, expect, expect_in
from tiered_cluster import CONTROLLER_ID, LAST_TIERED, LATEST
from tiering import CONTROLLER, Tiering, all_tests, run_tests

LISTING_PAGE = 1000


class S3Tiering(Tiering):
    secrets = (stores.SECRET_KEY,)

    def await_refused_upload(self, topic, reason):
        """Writes until an upload fails, because a server may use what it has for a while."""
        def refused():
            self.side.write(topic, ['refused'])
            return re.search(f'event=tiering_failed topic={topic} .*{reason}', self.logs())
        wait_until(f'{reason} in the logs', HANG_SECONDS, refused)
        wait_until(f'{reason} in the status', HANG_SECONDS, lambda: reason in self.problems())
        self.side.write(topic, ['waiting'])
        expect('the last record waits', True, self.offsets(topic, LAST_TIERED)[0] + 1 < self.offsets(topic, LATEST)[0])

    def credentials_change_without_a_restart(self):
        self.create('rotated')
        self.store.write_credentials(secret_key='hidden-wrong-secret')
        self.await_refused_upload('rotated', 'SignatureDoesNotMatch')
        access_key, secret_key, token = self.store.temporary_credentials()
        self.secrets += ('hidden-wrong-secret', secret_key, token)
        self.store.write_credentials(access_key, secret_key, token)
        self.await_uploaded('rotated')
        self.await_healthy()

    def an_untrusted_certificate_is_refused(self):
        path = self.directory / 'node-1.properties'
        settings = path.read_text()
        other = self.store.certify('other.pem', 'other.key', 'another authority')
        path.write_text(settings.replace(str(self.store.settings['remote.storage.s3.ca.file']), str(other)))
        self.run('dev', 'restart', 'node', '1')
        wait_until('a certificate in the status', HANG_SECONDS, lambda: 'certificate' in self.problems())
        path.write_text(settings)
        self.run('dev', 'restart', 'node', '1')
        self.await_healthy()

    def an_orphan_is_found_on_the_second_page_of_a_listing(self):
        """The names before it need escaping in XML and in URLs. They stay, because they are not Millrace's."""
        self.create_filled('paged', 1)
        folder = self.prefix('paged') + '0/data/'
        foreign = [f'{folder}-{number:04} a&b+c' for number in range(LISTING_PAGE)]
        orphan = f'{folder}{0:020}-{0:010}-{0:016}'
        for name in (*foreign, orphan):
            self.store.put(name, b'')
        await_equal('the orphan', None, lambda: self.store.get(orphan))
        expect('the foreign objects', foreign, self.store.names(folder)[:LISTING_PAGE])

    def attempt(self, *words, **variables):
        """The output of a command that may fail."""
        return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                              timeout=HANG_SECONDS, cwd=self.home, env=self.environment | variables).stdout

    def doctor_passes_the_store(self):
        expect_in('the findings', 'listed and deleted', self.attempt(MILLRACE, 'doctor', '-o', 'json'))
        expect('objects of the probe', [], self.store.names(self.setting('profile', 'cluster.id') + '/cluster/probe/'))

    def a_restore_waits_for_the_store(self):
        expect_in('its output', 'Waiting for the store', self.attempt(
            CONTROLLER, '--config', self.directory / f'controller-{CONTROLLER_ID}.properties', '--restore-from-store',
            MILLRACE_REMOTE_STORAGE_S3_ENDPOINT=f'http://{stores.HOST}:{free_port()}'))

    def no_secret_is_shown(self):
        shown = self.logs() + self.problems() + self.run('config', 'get', 'node', '1', '--all')
        expect_in('the settings', 'remote.storage.url', shown)
        expect('secrets', [], [secret for secret in self.secrets if secret in shown])


def on_minio(cluster):
    start, *others, restore = all_tests(cluster, ('librdkafka', 'java', 'go', 'kafka-python', 'millrace'))
    return [start, cluster.doctor_passes_the_store, cluster.a_restore_waits_for_the_store,
            cluster.credentials_change_without_a_restart, cluster.an_untrusted_certificate_is_refused, *others,
            restore, cluster.an_orphan_is_found_on_the_second_page_of_a_listing, cluster.no_secret_is_shown]


def on_seaweed(cluster):
    return [cluster.start, cluster.doctor_passes_the_store, cluster.a_log_of_ten_times_the_local_retention_is_uploaded,
            (cluster.it_is_read_by, 'librdkafka'), cluster.a_topic_continues_after_undelete_until_it_is_purged,
            cluster.the_cluster_is_restored_from_the_store_alone,
            cluster.an_orphan_is_found_on_the_second_page_of_a_listing, cluster.no_secret_is_shown]


def run(suite):
    if not suite.test('the S3 servers are installed', stores.server_program, 'minio'):
        return
    for make_store, tests in ((lambda: stores.Minio(tls=True), on_minio), (stores.Seaweed, on_seaweed)):
        with make_store() as store:
            cluster = S3Tiering(store, suite.full)
            run_tests(suite, cluster, tests(cluster))
