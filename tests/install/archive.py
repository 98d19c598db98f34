"""The tests of archive.sh, which passes the archive and an empty folder."""
import contextlib
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import urllib.request

import stores
from cluster import wait_until
from suite import HANG_SECONDS, ROOT, command, expect, expect_in

SOURCE = pathlib.Path(ROOT)
GLIBC = SOURCE / 'build/glibc/x86_64-conda-linux-gnu/sysroot/lib64'
PREFIX = 'opt/event streaming'
USER = 1234
DEBIAN, RED_HAT, FEDORA, SUSE = ('etc/ssl/certs/ca-certificates.crt', 'etc/pki/tls/certs/ca-bundle.crt',
                                 'etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', 'etc/ssl/ca-bundle.pem')
# An option of Red Hat's own, which any other OpenSSL refuses.
RED_HAT_CONFIG = ('config_diagnostics = 1\nopenssl_conf = init\n[init]\nalg_section = evp\n'
                  '[evp]\nrh-allow-sha1-signatures = yes\n')


class System:
    """The root has no shell. Commands run in this machine's, where `millrace` enters the root as an ordinary user."""

    def __init__(self, archive, work):
        self.work = work
        self.root = work / 'root'
        self.prefix = self.root / PREFIX
        self.home = self.root / 'user'
        shutil.copytree(GLIBC, self.root / 'lib64')
        for folder in (PREFIX, 'bin', 'dev', 'user', 'proc'):
            (self.root / folder).mkdir(parents=True)
        os.chown(self.home, USER, USER)
        self.write('dev/null', '')
        self.write('etc/hosts', '127.0.0.1 localhost store.test\n')
        self.write('etc/nsswitch.conf', 'hosts: files\n')
        for folder in ('etc/pki/tls', 'etc/ssl'):
            self.write(f'{folder}/openssl.cnf', RED_HAT_CONFIG)
        for path in ('/proc', '/dev/null'):
            command(['mount', '--bind', path, f'{self.root}{path}'], HANG_SECONDS)
        command(['tar', '-xf', archive, '-C', str(self.prefix), '--strip-components=1'], HANG_SECONDS)
        (self.root / 'bin/millrace').symlink_to(f'/{PREFIX}/bin/millrace')
        (work / 'millrace').write_text(
            f'#!/bin/sh\nexec unshare --root="{self.root}" --wd=/user -S {USER} -G {USER} /bin/millrace "$@"\n')
        (work / 'millrace').chmod(0o755)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def shell(self, script):
        return command(['sh', '-ec', script], 2 * HANG_SECONDS, cwd=self.home, stdin=subprocess.DEVNULL,
                       env={'PATH': f'{self.work}:{os.environ["PATH"]}', 'HOME': '/user'})

    @contextlib.contextmanager
    def cluster(self, options):
        try:
            self.shell(f'millrace dev up --controllers 1 --nodes 1 {options}')
            yield
        finally:
            self.shell('millrace dev down --purge --yes')

    @contextlib.contextmanager
    def trusting(self, bundle, authority):
        path = self.write(bundle, authority.read_text())
        try:
            yield
        finally:
            path.unlink()


def the_first_five_minutes_work(system):
    page = (system.prefix / 'share/doc/millrace/docs/tasks.md').read_text()
    blocks = page.split('\n## The first five minutes')[1].split('\n## ')[0].split('```')[1::2]
    # A member of a group reads until it is stopped.
    lines = system.shell(''.join(blocks).replace('--group readers', '--group readers --exit')).splitlines()
    for line in ('Good morning', 'Good evening', '3000'):
        expect_in('the output', line, lines)


def all_codecs_work_over_tls(system):
    codecs = ['gzip', 'snappy', 'lz4', 'zstd']
    with system.cluster('--secure'):
        system.shell('millrace topic create packed --partitions 1')
        for codec in codecs:
            system.shell(f'yes {codec} | head -n 100 | millrace produce packed --compression {codec}')
        expect('the records', codecs, system.shell('millrace consume packed --from beginning --exit | uniq').split())


def tls_uses_the_systems_authorities_and_old_keystores(system):
    with system.cluster('--secure'):
        system.shell('grep -v truststore .local/client.properties >client.properties; millrace topic create trusted')
        authority = system.home / '.local/tls/authority.pem'
        listing = 'millrace topic ls --bootstrap localhost:9092 -X @client.properties'
        expect_in('without a CA', 'certificate', system.shell(f'! {listing} 2>&1'))
        for bundle in (DEBIAN, RED_HAT, FEDORA, SUSE):
            with system.trusting(bundle, authority):
                expect_in(bundle, 'trusted', system.shell(listing))
                expect_in('with other CAs', 'certificate', system.shell(f'! SSL_CERT_FILE=/dev/null {listing} 2>&1'))
        expect_in('with RC2', 'trusted', system.shell(f"""
            keytool -J-Dkeystore.pkcs12.legacy -importcert -noprompt -file {authority} \
                -keystore old.p12 -storepass secret
            {listing} -X ssl.truststore.type=PKCS12 -X ssl.truststore.location=old.p12 -X ssl.truststore.password=secret
            """))


def metrics_are_served_over_https(system):
    with system.cluster('--secure --set http.port=9700 --set http.ssl.enable=true --set http.authentication=none'):
        context = ssl.create_default_context(cafile=system.home / '.local/tls/authority.pem')
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(0, context))
        with opener.open('https://127.0.0.1:9700/metrics', timeout=HANG_SECONDS) as page:
            expect_in('the page', b'millrace_', page.read())


def s3_works_over_https_with_the_systems_authorities(system):
    store = stores.Minio(system.work, tls=True)
    store.certify('public.crt', 'private.key', 'store', '-addext', f'subjectAltName=IP:{stores.HOST},DNS:store.test',
                  '-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE')
    os.chown(shutil.copy(store.home / 'credentials', system.home), USER, USER)
    options = f'--store {store.settings["remote.storage.url"]} --set remote.upload.interval.ms=100'
    for setting in (f'endpoint=https://store.test:{store.port}', 'credentials.file=/user/credentials'):
        options += f' --set remote.storage.s3.{setting} --set-controller remote.storage.s3.{setting}'
    with store, system.trusting(RED_HAT, store.home / 'ca.pem'), system.cluster(options):
        system.shell('millrace topic create kept --config remote.storage.enable=true; echo one | millrace produce kept')
        wait_until('an upload', HANG_SECONDS, lambda: any('/data/' in name for name in store.names()))
        # A listing needs the XML parser.
        expect_in('the findings', 'listed and deleted', system.shell('millrace doctor -o json || true'))


def every_library_has_its_licence(system):
    folder = system.prefix / 'share/doc/millrace/licences'
    files = dict(line.split()[:2] for line in (folder / 'README').read_text().split('\n\n')[1].splitlines())
    for library in ['libraft.a', *(path.name for path in (system.prefix / 'lib').rglob('*.so*'))]:
        text = (folder / files[library]).read_text()
        expect_in(library, 'copyright', text.lower())
        for name in re.findall(r'common-licenses/[\w.-]*\w', text):
            expect(f'{name} of {library}', True, (folder / name).is_file())


def it_has_what_a_server_installation_needs(system):
    for name in ('lib/sysusers.d/millrace.conf', 'lib/tmpfiles.d/millrace.conf', 'share/man/man1/millrace.1',
                 'share/bash-completion/completions/millrace', 'share/doc/millrace/examples/node.properties'):
        expect(name, True, (system.prefix / name).is_file())
    for program in ('millrace-node', 'millrace-controller'):
        expect_in('the unit', f'ExecStart=/usr/local/bin/{program} ',
                  (system.prefix / f'lib/systemd/system/{program}.service').read_text())


def a_program_that_needs_a_newer_glibc_is_refused(system):
    expect_in('the error', 'millrace needs glibc 2.36', system.shell(f"""
        mkdir -p newer/bin
        echo 'int main(void) {{ return !arc4random(); }}' | gcc -include stdlib.h -o newer/bin/millrace -x c -
        ! "{SOURCE}/deploy/release/bundle.sh" newer refused 2.34 2>&1"""))


def test_all(steps):
    os.umask(0o022)
    system = System(os.environ['TEST_ARCHIVE'], pathlib.Path(os.environ['TEST_WORK']))
    for test in (the_first_five_minutes_work, all_codecs_work_over_tls,
                 tls_uses_the_systems_authorities_and_old_keystores, metrics_are_served_over_https,
                 s3_works_over_https_with_the_systems_authorities, every_library_has_its_licence,
                 it_has_what_a_server_installation_needs, a_program_that_needs_a_newer_glibc_is_refused):
        steps.test(test.__name__.replace('_', ' '), test, system)
