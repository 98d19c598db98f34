#!/usr/bin/env python3
"""Measures one node while many clients come at once.

    tests/bench/storms.py BIN [tls] [plain] [https] [metadata] [--baseline BIN]

tls, plain, https  More clients than the node can admit within their timeout connect by TLS with an RSA key, log in by
                   SASL/PLAIN against a SCRAM credential, or probe the HTTPS listener. Each retries until it is served.
metadata           Clients keep asking for all topics, while another fetches 600 partitions.

BIN is a folder of binaries. With --baseline, each ratio is the median of the pairs; that takes under three minutes."""
import argparse
import contextlib
import functools
import hashlib
import os
import resource
import socket
import ssl
import statistics
import struct
import subprocess
import tempfile
import time
import types
from concurrent.futures import ThreadPoolExecutor

import loops
import run
import wire
from cluster import wait_until

HOST = '127.0.0.1'
ITERATIONS, TOPIC_PARTITIONS, FETCHED, SETUP_SECONDS = 16384, 1000, 600, 120
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
CONTEXT.check_hostname = False
CONTEXT.verify_mode = ssl.CERT_NONE


class Node(run.Ours):
    def __init__(self, name, folder, scratch, key):
        super().__init__(types.SimpleNamespace(scratch=scratch, loops=2, program=lambda file: f'{folder}/{file}'),
                         check_ms=300_000)
        self.name, self.key = name, key
        self.ports = {part: run.free_port() for part in ('tls', 'plain', 'https')}

    def write_properties(self, role, name, lines):
        extra = ['http.port=0']
        if role == 'broker':
            lines = [line for line in lines if 'listeners=' not in line]
            extra = [f'listeners=PLAINTEXT://{HOST}:{self.port},SSL://{HOST}:{self.ports["tls"]},'
                     f'SASL_PLAINTEXT://{HOST}:{self.ports["plain"]}', f'ssl.keystore.location={self.key}',
                     'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,'
                     'SASL_PLAINTEXT:SASL_PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN',
                     f'http.port={self.ports["https"]}', 'http.ssl.enable=true']
        super().write_properties(role, name, lines + extra)

    def ask(self, *arguments, **fields):
        with wire.Connection(f'{HOST}:{self.port}') as connection:
            return connection.ask(*arguments, **fields)

    def cpu_ms(self):
        return time.clock_gettime_ns(~self.node.pid << 3 | 2) / 1e6

    def prepare(self, topics):
        """Creates the user, and at least one topic, whose arrival shows that the node knows the user."""
        self.ask('AlterUserScramCredentials', 0, deletions=[], upsertions=[{
            'name': 'user', 'mechanism': 2, 'iterations': ITERATIONS, 'salt': bytes(16),
            'salted_password': hashlib.pbkdf2_hmac('sha512', b'secret', bytes(16), ITERATIONS)}])
        for number in range(topics):
            self.ask('CreateTopics', 4, timeout_ms=60_000, topics=[
                {'name': f't{number}', 'num_partitions': TOPIC_PARTITIONS, 'replication_factor': 1}])
        wait_until('the node has the topics', SETUP_SECONDS, lambda: self.ask(
            'Metadata', 4, topics=[{'name': f't{topics - 1}'}], allow_auto_topic_creation=False
        )['topics'][0]['partitions'])


def frame(api, version, **fields):
    """A request of a version without tagged fields."""
    message = wire.MESSAGES[f'{api}Request']
    body = wire.Codec(message, version).put_fields(message.fields, fields)
    return struct.pack('>ihhih', 10 + len(body), message.key, version, 0, -1) + body


REQUESTS = {'tls': [frame('ApiVersions', 0)],
            'plain': [frame('SaslHandshake', 1, mechanism='PLAIN'),
                      frame('SaslAuthenticate', 1, auth_bytes=b'\0user\0secret')],
            'https': [b'GET /healthz HTTP/1.0\r\n\r\n']}


def visit(part, port, timeout):
    """Raises OSError unless the client is served within the timeout."""
    end = time.monotonic() + timeout
    with (socket.create_connection((HOST, port), timeout) as plain,
          plain if part == 'plain' else CONTEXT.wrap_socket(plain) as stream):
        for request in REQUESTS[part]:
            stream.settimeout(max(end - time.monotonic(), 0))
            stream.sendall(request)
            response = stream.recv(4096)
            if not response:
                raise ConnectionError
            assert part == 'https' or response[8:10] == b'\0\0', response


def admissions(part, node, options):
    def client(number):
        time.sleep(max(began + number / options.clients * options.timeout - time.monotonic(), 0))
        while (left := began + options.seconds - time.monotonic()) > 0:
            with contextlib.suppress(OSError):
                visit(part, node.ports[part], min(options.timeout, left))
                return True
            time.sleep(options.timeout / 2)
        return False

    before, began = node.cpu_ms(), time.monotonic()
    with ThreadPoolExecutor(options.clients) as pool:
        results = pool.map(client, range(options.clients))
        time.sleep(max(began + options.seconds - time.monotonic(), 0))
        cpu_ms, served = node.cpu_ms() - before, sum(results)
    return {f'{part}: clients served': served, f'{part}: CPU ms for each': cpu_ms / max(served, 1)}


def round_trip_ms(stream, request, space):
    began = time.monotonic()
    stream.sendall(request)
    (left,) = struct.unpack('>i', stream.recv(4, socket.MSG_WAITALL))
    while left:
        got = stream.recv_into(space, min(left, len(space)), socket.MSG_WAITALL)
        assert got, 'the node has closed the connection'
        left -= got
    return 1000 * (time.monotonic() - began)


def listings(node, options):
    listed, fetched, space = [], [], bytearray(1 << 20)
    fetch = frame('Fetch', 6, max_bytes=1 << 20, topics=[{'topic': 't0', 'partitions': [
        {'partition': index, 'partition_max_bytes': 1000} for index in range(FETCHED)]}])

    def repeat(request, times, pause):
        with socket.create_connection((HOST, node.port)) as stream:
            while time.monotonic() < end:
                time.sleep(pause)
                times.append(round_trip_ms(stream, request, space))

    clients = [(fetch, fetched, 0.2)] + [(frame('Metadata', 8, topics=None), listed, 0)] * options.listers
    before, end = node.cpu_ms(), time.monotonic() + options.seconds / 2
    with ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda client: repeat(*client), clients))
    return {'metadata: CPU ms a response': (node.cpu_ms() - before) / len(listed),
            'metadata: ms for the fetch': statistics.median(fetched)}


PARTS = {**{part: functools.partial(admissions, part) for part in REQUESTS}, 'metadata': listings}


def measure(part, node, options):
    """On a new node, because an overloaded one may go on working for clients that have left."""
    try:
        node.start()
        node.prepare(options.partitions // TOPIC_PARTITIONS if part == 'metadata' else 1)
        return PARTS[part](node, options)
    finally:
        if node.node is not None:
            node.node.kill()
        node.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('bin')
    parser.add_argument('parts', nargs='*', help='all by default')
    parser.add_argument('--baseline', metavar='BIN')
    parser.add_argument('--pairs', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=5)
    parser.add_argument('--clients', type=int, default=800)
    parser.add_argument('--timeout', type=float, default=1, help='seconds until a client gives up an attempt')
    parser.add_argument('--listers', type=int, default=100, help='clients that ask for all topics')
    parser.add_argument('--partitions', type=int, default=20_000)
    options = parser.parse_intermixed_args()
    if set(options.parts) - set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    with tempfile.TemporaryDirectory(prefix='storms-') as scratch:
        key = os.path.join(scratch, 'server.pem')
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'rsa:4096', '-nodes', '-subj', '/CN=bench',
                        '-keyout', key, '-out', key], check=True, capture_output=True)
        builds = {'baseline': options.baseline, 'this build': options.bin}
        nodes = [Node(name, folder, scratch, key) for name, folder in builds.items() if folder]
        for part in options.parts or PARTS:
            results = {node: [] for node in nodes}
            for pair in range(options.pairs):
                for node in nodes[::-1 if pair % 2 else 1]:
                    results[node].append(measure(part, node, options))
            loops.report(results, nodes[0], nodes[-1], {})


if __name__ == '__main__':
    main()
