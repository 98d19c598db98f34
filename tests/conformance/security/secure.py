"""Over TLS every client gets in with the right authority, and is told so if the server's certificate is not right. The
certificate is exchanged while the cluster runs."""
import http.client
import os
import re
import shutil
import signal
import ssl
import tempfile
import time

import clients
from cluster import MILLRACE, UP_SECONDS, await_equal, wait_until
from logins import programs, side_by_side
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

SECONDS = HANG_SECONDS


class Secure:
    """A small cluster that `millrace dev up --secure` made."""

    def __init__(self, directory):
        self.directory = os.path.join(directory, 'cluster')
        port = cluster_port()
        self.port = port
        self.bootstrap = f'127.0.0.1:{port}'
        command([MILLRACE, 'dev', 'up', '--secure', '--port', str(port), '--nodes', '1', '--controllers', '1', '--dir',
                 self.directory, '--set', 'http.authentication=none'], UP_SECONDS)
        with open(os.path.join(self.directory, 'cluster'), encoding='utf-8') as file:
            self.password = dict(line.strip().split('=', 1) for line in file if '=' in line)['password.client']

    def path(self, name):
        return os.path.join(self.directory, 'tls', name)

    def sign_in(self, find, authority):
        environment = {name: value for name, value in os.environ.items() if name != 'AUTHORITY'}
        if authority:
            environment['AUTHORITY'] = self.path(authority)
        return command([*find(), self.bootstrap, 'PLAIN', 'client', self.password], SECONDS, env=environment)

    def give_certificate(self, days, host, at_once=False):
        """From now on the servers show one for `host` that ends after so many days. `at_once` signals the node."""
        request, signed = self.path('new.csr'), self.path('new.crt')
        openssl = clients.needs('openssl', 'openssl')
        command([openssl, 'req', '-new', '-key', self.path('server.pem'), '-subj', '/CN=server', '-out', request],
                SECONDS)
        with open(self.path('new.ext'), 'w', encoding='utf-8') as file:
            file.write(f'subjectAltName={host}\n')
        command([openssl, 'x509', '-req', '-in', request, '-CA', self.path('authority.pem'), '-CAkey',
                 self.path('authority.key'), '-CAcreateserial', '-days', str(days), '-extfile', self.path('new.ext'),
                 '-out', signed], SECONDS)
        key = command([openssl, 'pkey', '-in', self.path('server.pem')], SECONDS)
        with open(signed, encoding='utf-8') as file:
            certificate = file.read()
        with open(self.path('new.pem'), 'w', encoding='utf-8') as file:
            file.write(key + certificate)
        os.replace(self.path('new.pem'), self.path('server.pem'))
        if at_once:
            with open(os.path.join(self.directory, 'node-1.pid'), encoding='utf-8') as file:
                os.kill(int(file.read().split()[0]), signal.SIGHUP)
        wait_until('the node to present the new certificate', SECONDS, lambda: self.presents(certificate))

    def presents(self, certificate):
        try:
            presented = ssl.get_server_certificate(('127.0.0.1', self.port), timeout=SECONDS)
        except OSError:  # the node closes a connection whose handshake takes too long
            return False
        return ssl.PEM_cert_to_DER_cert(presented) == ssl.PEM_cert_to_DER_cert(certificate)

    def wait_for_expiry(self):
        """The certificate that was given last is valid through the second of its notAfter."""
        line = command([clients.needs('openssl', 'openssl'), 'x509', '-in', self.path('new.crt'), '-noout', '-enddate'],
                       SECONDS)
        end = ssl.cert_time_to_seconds(line.strip().removeprefix('notAfter='))
        wait_until('the certificate to expire', SECONDS, lambda: time.time() > end + 1)

    def certificate_problems(self):
        """From the node's metrics, which need no valid certificate."""
        with open(os.path.join(self.directory, 'node-1.properties'), encoding='utf-8') as file:
            port = int(re.search(r'^http\.port=(\d+)', file.read(), re.MULTILINE)[1])
        connection = http.client.HTTPConnection('127.0.0.1', port, timeout=SECONDS)
        try:
            connection.request('GET', '/metrics')
            return re.findall(r'millrace_problem\{name="(certificate_\w+)"', connection.getresponse().read().decode())
        finally:
            connection.close()

    def stop(self):
        command([MILLRACE, 'dev', 'down', '--dir', self.directory], UP_SECONDS)


def gets_in(cluster, find):
    expect('with the right authority', 'in\n', cluster.sign_in(find, 'authority.pem'))


def is_refused(cluster, find, authority):
    expect_in('what the client prints', 'refused', cluster.sign_in(find, authority))


def expiry_is_reported(cluster):
    for days, problems in ((0, ['certificate_expired']), (3, ['certificate_expiring']), (100, [])):
        cluster.give_certificate(days, 'IP:127.0.0.1', at_once=True)
        await_equal(f'the problems with {days} days left', problems, cluster.certificate_problems)


def all_at_once(suite, what, test, *arguments):
    """Clients that do not get in try for long: each has a thread."""
    side_by_side(suite, [(name + what, test, arguments[0], find, *arguments[1:]) for name, find in programs()])


def run(suite):
    directory = tempfile.mkdtemp(prefix='secure-', dir=BUILD)
    cluster = Secure(directory)
    try:
        for name, find in programs():
            suite.test(name, gets_in, cluster, find)
        all_at_once(suite, ' without TLS', is_refused, cluster, None)
        suite.test('expiry is reported', expiry_is_reported, cluster)
        cluster.give_certificate(100, 'DNS:other.example')
        all_at_once(suite, ' and the certificate of another host', is_refused, cluster, 'authority.pem')
        cluster.give_certificate(0, 'IP:127.0.0.1')
        cluster.wait_for_expiry()
        all_at_once(suite, ' and a certificate that has ended', is_refused, cluster, 'authority.pem')
    finally:
        cluster.stop()
        shutil.rmtree(directory, ignore_errors=True)
