"""An OAuth issuer on loopback. It serves its key set over HTTP and HTTPS, and signs tokens with the openssl command.

    GET /keys                   the key set
    GET /guarded                the same, only for the bearer token `reader_token`, as Kubernetes serves it
    POST /token/KIND/SUBJECT    a token response; KIND is valid, short, expired, forged or none
"""
import base64
import collections
import contextlib
import http.server
import json
import os
import ssl
import subprocess
import threading
import time

import clients
from suite import HANG_SECONDS

NAME, AUDIENCE = 'test-issuer', 'millrace'
SHORT_SECONDS = 8
COORDINATE_SIZES = {'P-256': 32, 'P-384': 48, 'P-521': 66}


def encode(data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b'=').decode()


def openssl(*words, data=None):
    return subprocess.run([clients.needs('openssl', 'openssl'), *words], input=data, capture_output=True, check=True,
                          timeout=HANG_SECONDS).stdout


class Key:
    """A private key in a file: RSA, or on `curve`."""

    def __init__(self, directory, name, curve=None):
        self.name, self.path, self.size = name, os.path.join(directory, name + '.key'), COORDINATE_SIZES.get(curve)
        kind = ('EC', '-pkeyopt', f'ec_paramgen_curve:{curve}') if curve else ('RSA',)
        openssl('genpkey', '-out', self.path, '-algorithm', *kind)
        if curve:
            point = openssl('pkey', '-in', self.path, '-pubout', '-outform', 'DER')[-2 * self.size:]
            self.public = {'kty': 'EC', 'crv': curve, 'x': encode(point[:self.size]), 'y': encode(point[self.size:])}
        else:
            modulus = openssl('rsa', '-in', self.path, '-noout', '-modulus').decode().strip().split('=')[1]
            self.public = {'kty': 'RSA', 'n': encode(bytes.fromhex(modulus)), 'e': 'AQAB'}
        self.public |= {'kid': name, 'use': 'sig'}

    def sign(self, algorithm, text):
        pss = ('-sigopt', 'rsa_padding_mode:pss', '-sigopt', 'rsa_pss_saltlen:digest') if algorithm[0] == 'P' else ()
        signature = openssl('dgst', '-sha' + algorithm[2:], '-sign', self.path, *pss, data=text.encode())
        if not self.size:
            return signature
        lines = openssl('asn1parse', '-inform', 'DER', data=signature).decode().splitlines()[1:]
        return b''.join(int(line.rsplit(':', 1)[1], 16).to_bytes(self.size, 'big') for line in lines)


def unsigned(header, subject='alice', seconds=600, **claims):
    """The first two parts of a token."""
    now = int(time.time())
    claims = {'iss': NAME, 'aud': AUDIENCE, 'sub': subject, 'iat': min(now, now + seconds - 1), 'exp': now + seconds,
              **claims}
    return f'{encode(header)}.{encode(claims)}'


def token(key, algorithm='RS256', key_id=None, **claims):
    text = unsigned({'alg': algorithm, 'kid': key_id or key.name}, **claims)
    return f'{text}.{encode(key.sign(algorithm, text))}'


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, body):
        self.send_response(status)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(body)))
        self.send_header('Location', '/keys')
        self.end_headers()
        with contextlib.suppress(OSError):  # the reader may stop at its size limit
            self.wfile.write(body)

    def do_GET(self):  # noqa: N802
        issuer = self.server.issuer
        issuer.requests[self.path] += 1
        if self.path == '/silent':
            issuer.stopping.wait(HANG_SECONDS)
        elif self.path == '/guarded' and self.headers.get('Authorization') != f'Bearer {issuer.reader_token}':
            self.answer(401, b'{}')
        elif self.path == '/large':
            self.answer(200, issuer.key_set() + b' ' * 2**20)
        else:
            self.answer(302 if self.path == '/moved' else issuer.status, issuer.key_set())

    def do_POST(self):  # noqa: N802
        issuer = self.server.issuer
        self.rfile.read(int(self.headers.get('Content-Length', 0)))
        issuer.requests[self.path] += 1
        _, _, kind, subject = self.path.split('/')
        seconds = SHORT_SECONDS if kind == 'short' else 600
        self.answer(200, json.dumps({'access_token': issuer.token(kind, subject), 'token_type': 'Bearer',
                                     'expires_in': seconds}).encode())


class Issuer:
    def __init__(self, directory):
        self.keys = [Key(directory, 'first')]  # those that are published; the first one signs
        self.stranger = Key(directory, 'stranger')
        self.status = 200
        self.reader_token = 'hidden-reader'
        self.requests = collections.Counter()
        self.issued = []
        self.stopping = threading.Event()
        self.certificate = os.path.join(directory, 'issuer.pem')
        openssl('req', '-x509', '-key', self.keys[0].path, '-subj', '/CN=issuer', '-addext',
                'subjectAltName=IP:127.0.0.1', '-out', self.certificate)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, self.keys[0].path)
        self.servers = [http.server.ThreadingHTTPServer(('127.0.0.1', 0), Handler) for _ in range(2)]
        self.servers[1].socket = context.wrap_socket(self.servers[1].socket, server_side=True)
        self.http = f'http://127.0.0.1:{self.servers[0].server_port}'
        self.https = f'https://127.0.0.1:{self.servers[1].server_port}'
        for server in self.servers:
            server.issuer = self
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def key_set(self):
        return json.dumps({'keys': [key.public for key in self.keys]}).encode()

    def token(self, kind='valid', subject='alice'):
        key = self.keys[0]
        if kind == 'none':  # Java's client does not send a token whose third part is empty
            made = unsigned({'alg': 'none', 'kid': key.name}, subject) + '.AA'
        elif kind == 'forged':
            made = token(self.stranger, key_id=key.name, subject=subject)
        else:
            made = token(key, subject=subject, seconds={'valid': 600, 'short': SHORT_SECONDS, 'expired': -600}[kind])
        self.issued.append(made)
        return made

    def stop(self):
        self.stopping.set()
        for server in self.servers:
            server.shutdown()
            server.server_close()
