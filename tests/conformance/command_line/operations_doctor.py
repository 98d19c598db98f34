"""The broken set-ups that `millrace doctor` must name, for the part `operations`."""
import contextlib
import json
import socket
import socketserver
import struct
import subprocess
import threading
import time

import wire
from cluster import MILLRACE
from guarded_cluster import NODE
from suite import HANG_SECONDS, Failure, expect, expect_in

API_VERSIONS, DESCRIBE_LOG_DIRS, DESCRIBE_CLUSTER, PRODUCE = 18, 35, 60, 0
STORAGE_ERROR = 56
# A label of over 63 characters is refused by the resolver itself, so no name server is asked.
UNRESOLVABLE = 'x' * 64 + '.invalid'


def doctor(address, *properties):
    """The exit code and the findings."""
    done = subprocess.run([MILLRACE, 'doctor', '-b', address, '-o', 'json', '--timeout', str(HANG_SECONDS),
                           *(word for text in properties for word in ('-X', text))],
                          check=False, capture_output=True, text=True, timeout=2 * HANG_SECONDS)
    return done.returncode, json.loads(done.stdout)['findings']


def expect_finding(findings, severity, check, text):
    """`text` is a part of its message or advice."""
    if not any((found['severity'], found['check']) == (severity, check) and
               text in f'{found["message"]} {found["advice"]}' for found in findings):
        raise Failure(f'no {severity} of {check} with {text!r} in {findings}')


def expect_error(result, check, text):
    expect_finding(result[1], 'error', check, text)
    expect('exit code', 1, result[0])


def names_wrong_client_settings(cluster):
    sasl, tls = (f'127.0.0.1:{cluster.port(NODE, index)}' for index in (0, 2))
    trust = ('security.protocol=SSL', f'ssl.truststore.location={cluster.path("ca.pem")}')
    login = ('security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-512', 'sasl.username=member')
    cluster.issue('stranger', signed=False)
    expect_error(doctor(sasl), 'closed', 'SASL')
    expect_error(doctor(sasl, *login, 'sasl.password=wrong'), 'authentication', 'sasl.password')
    expect_error(doctor(sasl, *login, 'sasl.password=x', 'sasl.mechanism=SCRAM-SHA-256'), 'authentication',
                 'sasl.mechanism')
    expect_error(doctor(sasl, *trust), 'tls', 'security.protocol=PLAINTEXT')
    expect_error(doctor(tls), 'tls', 'requires TLS')
    expect_error(doctor(tls, 'security.protocol=SSL', f'ssl.truststore.location={cluster.path("stranger.pem")}'),
                 'certificate', 'ssl.truststore.location')
    expect_error(doctor(tls.replace('127.0.0.1', 'localhost'), *trust), 'certificate', 'alternative name')
    expect_error(doctor(tls, *trust), 'client_certificate', 'ssl.keystore.location')
    expect_error(doctor(f'127.0.0.1:{cluster.port(1)}'), 'role', 'is not a node')


def names_wrong_advertised_addresses(cluster):
    expect_error(doctor(cluster.address('PORT')), 'connection', 'advertised.listeners')
    expect_error(doctor(cluster.address('NAME')), 'host_name', 'advertised.listeners')


def warns_of_limits_and_expiry(cluster):
    done = cluster.run('doctor', '--timeout', str(HANG_SECONDS))
    expect(f'exit code with {done.stdout}', 0, done.returncode)
    expect_in('the findings', 'what to do: raise it to 100000', done.stdout)
    expect_in('the findings', 'the write-ahead log: syncfs', done.stdout)  # used or not, as the file system allows
    cluster.issue('visitor')
    code, findings = doctor(f'127.0.0.1:{cluster.port(NODE, 2)}', *cluster.tls_properties('visitor'))
    expect(f'exit code with {findings}', 0, code)
    expect_finding(findings, 'warning', 'certificate', 'expires in')  # openssl's default is 30 days
    expect_finding(findings, 'ok', 'clock', 'agrees')
    expect_finding(findings, 'unchecked', 'access', 'Describe')
    expect('limits and directories shown without Describe', [],
           [found for found in findings if found['check'] in ('open_files', 'sync_method')])


def judges_listeners_for_production(cluster):
    """The listener SSL, through which doctor does not connect, requires certificates and has one that expires."""
    done = cluster.run('doctor', '--production', '-o', 'json', '--timeout', str(HANG_SECONDS))
    expect('exit code', 1, done.returncode)
    errors = {found['check']: found['subject'] for found in json.loads(done.stdout)['findings']
              if found['severity'] == 'error'}
    for listener, checks in (('SASL', ['tls']), ('SSL', ['certificate']), ('CONTROLLER', ['tls'])):
        expect(f'checks that {listener} fails', checks,
               [check for check, subject in errors.items() if f'listener {listener}' in subject])


class Impostor(socketserver.BaseRequestHandler):
    """Responds as a node would whose state a test cannot easily bring about; `server.responses` has the bodies."""

    def handle(self):
        stream = self.request.makefile('rb')
        with contextlib.suppress(ConnectionError), stream:
            while len(size := stream.read(4)) == 4:
                key, version, number = struct.unpack_from('>hhi', stream.read(struct.unpack('>i', size)[0]))
                name, values = self.server.responses[key]
                codec = wire.Codec(wire.MESSAGES[name + 'Response'], version)
                frame = struct.pack('>i', number) + (b'\0' if codec.flexible and key != API_VERSIONS else b'') + \
                    codec.put_fields(codec.message.fields, values)
                self.request.sendall(struct.pack('>i', len(frame)) + frame)


def examine_impostor(fenced=False, directory=None, **own):
    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Impostor) as server:
        port = server.server_address[1]
        node = {'broker_id': 1, 'host': '127.0.0.1', 'port': port, 'is_fenced': fenced}
        own = {'id': 1, 'version': '0', 'now_ms': int(1000 * time.time()), **own}
        offered = [{'api_key': key, 'min_version': 0, 'max_version': newest}
                   for key, newest in ((PRODUCE, 9), (API_VERSIONS, 5), (DESCRIBE_LOG_DIRS, 4), (DESCRIBE_CLUSTER, 2))]
        server.responses = {
            API_VERSIONS: ('ApiVersions', {'api_keys': offered}),
            DESCRIBE_CLUSTER: ('DescribeCluster', {'cluster_id': 'c', 'brokers': [node], 'self': [own]}),
            DESCRIBE_LOG_DIRS: ('DescribeLogDirs', {'results': [{'log_dir': '/data', **(directory or {})}]}),
        }
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            return doctor(f'127.0.0.1:{port}')
        finally:
            server.shutdown()
            thread.join()


def names_clocks_disks_and_identities():
    expect_error(examine_impostor(now_ms=int(1000 * time.time()) + 86_400_000), 'clock', 'ahead of')
    expect_error(examine_impostor(directory={'total_bytes': 1 << 30, 'usable_bytes': 0}), 'disk', 'is full')
    expect_error(examine_impostor(directory={'error_code': STORAGE_ERROR}), 'disk', 'cannot write')
    expect_finding(examine_impostor(directory={'total_bytes': 1 << 30, 'usable_bytes': 1 << 26})[1], 'warning', 'disk',
                   '94% full')
    expect_error(examine_impostor(id=2), 'advertised_address', 'leads to node 2')
    expect_error(examine_impostor(fenced=True), 'fenced', 'heartbeats')
    with socket.socket() as closed:
        closed.bind(('127.0.0.1', 0))
        expect_error(doctor(f'127.0.0.1:{closed.getsockname()[1]}'), 'connection', 'refused')
