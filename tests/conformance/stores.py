"""The stores that tests and benchmarks of tiered storage run on: a folder, and two S3 servers from conda-forge.

Each is for a `with`, and has the servers' `settings` and `environment`. Tests reach its objects by their names below
the configured prefix, without any of Millrace's code."""
import contextlib
import hashlib
import hmac
import http.client
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.parse
from xml.etree import ElementTree

import clients
from cluster import wait_until
from freezing import freeze
from ports import free_port
from suite import BUILD, HANG_SECONDS, ROOT, Failure, command, expect

PACKAGES = ('minio-server=2025.01.20', 'seaweedfs=4.18')
HOST = '127.0.0.1'
REGION, BUCKET, PREFIX = 'us-east-1', 'millrace', 'some/prefix'
ACCESS_KEY, SECRET_KEY = 'tester', 'hidden/secret+7f3a'
IDLE_SECONDS = 1  # after which a connection is not reused, long before a server would close it


def server_program(name):
    folder = os.path.join(BUILD, 's3-servers')
    command([os.path.join(ROOT, 'deploy', 'conda_forge.sh'), folder, *PACKAGES], clients.FETCH_SECONDS)
    return os.path.join(folder, 'bin', name)


def clean_environment():
    """This process's, without the user's own credentials, proxies and settings."""
    return {name: value for name, value in os.environ.items()
            if not name.upper().startswith(('AWS_', 'MINIO_', 'WEED_', 'MILLRACE_'))
            and not name.upper().endswith('_PROXY')}


@contextlib.contextmanager
def suspended(pid):
    freeze(pid)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


class Store:
    def __init__(self, parent=BUILD):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix='store-', dir=parent))
        self.data = self.home / 'data'
        self.data.mkdir()
        self.settings = {}
        self.environment = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if not os.environ.get('CONFORMANCE_KEEP'):
            shutil.rmtree(self.home, ignore_errors=True)


class Folder(Store):
    name = 'folder'

    def __init__(self, parent=BUILD):
        super().__init__(parent)
        self.settings['remote.storage.url'] = f'file://{self.data}'

    def names(self, prefix=''):
        """Sorted. `prefix` is empty or ends with a slash."""
        return sorted(os.path.relpath(os.path.join(folder, name), self.data)
                      for folder, _, names in os.walk(self.data / prefix) for name in names if name[0] != '.')

    def get(self, name):
        """None if there is no such object."""
        with contextlib.suppress(FileNotFoundError):
            return (self.data / name).read_bytes()
        return None

    def put(self, name, data):
        (self.data / name).write_bytes(data)

    @contextlib.contextmanager
    def stopped(self):
        """Like an unmounted file system, it leaves an empty folder."""
        mounted = self.data.rename(self.home / 'unmounted')
        self.data.mkdir()
        try:
            yield
            expect('objects written to the bare mount point', [], self.names())
        finally:
            shutil.rmtree(self.data)
            mounted.rename(self.data)

    def stalled(self):
        return contextlib.nullcontext()


class S3Server(Store):
    """Subclasses have `program`, and a `launch` that returns its arguments and its own variables."""

    def __init__(self, parent=BUILD, tls=False):
        self.path = server_program(self.program)
        super().__init__(parent)
        self.port = free_port()
        self.access_key, self.secret_key = ACCESS_KEY, SECRET_KEY
        self.process = None
        self.tls = self.make_certificates() if tls else None
        self.connection = (http.client.HTTPSConnection(HOST, self.port, timeout=HANG_SECONDS, context=self.tls) if tls
                           else http.client.HTTPConnection(HOST, self.port, timeout=HANG_SECONDS))
        self.used = 0
        self.endpoint = f'{"https" if tls else "http"}://{HOST}:{self.port}'
        self.settings |= {'remote.storage.url': f's3://{BUCKET}/{PREFIX}', 'remote.storage.s3.endpoint': self.endpoint}

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        super().__exit__()

    def certify(self, certificate, key, subject, *words):
        command([clients.needs('openssl', 'openssl'), 'req', '-x509', '-newkey', 'ec', '-pkeyopt',
                 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', certificate, '-subj', '/CN=' + subject,
                 *words], HANG_SECONDS, cwd=self.home)
        return self.home / certificate

    def make_certificates(self):
        authority = self.certify('ca.pem', 'ca.key', 'authority', '-addext', 'keyUsage=keyCertSign')
        self.certify('public.crt', 'private.key', 'store', '-addext', f'subjectAltName=IP:{HOST}', '-CA', 'ca.pem',
                     '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE')
        self.settings['remote.storage.s3.ca.file'] = authority
        return ssl.create_default_context(cafile=authority)

    def start(self):
        words, variables = self.launch()
        log = self.home / 'server.log'
        with log.open('ab') as file:
            self.process = subprocess.Popen([self.path, *words], stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                            cwd=self.home,
                                            env={**clean_environment(), 'HOME': str(self.home), **variables})

        def takes_objects():
            if self.process.poll() is not None:
                raise Failure(f'{self.name} ended with {self.process.returncode}: {log.read_text()[-2000:]}')
            with contextlib.suppress(OSError, http.client.HTTPException):
                self.request('PUT', f'/{BUCKET}')
                return self.request('PUT', f'/{BUCKET}/ready', body=b'ready')[0] == 200
            return False
        wait_until(f'the start of {self.name}', HANG_SECONDS, takes_objects)

    def kill(self):
        self.connection.close()
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    @contextlib.contextmanager
    def stopped(self):
        self.kill()
        try:
            yield
        finally:
            self.start()

    def stalled(self):
        """Requests wait in the sockets, and take effect late."""
        return suspended(self.process.pid)

    def request(self, method, path, query=(), body=b'', service='s3', headers=()):
        """The status and the body of a request with Signature Version 4."""
        now = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())
        scope = (now[:8], REGION, service, 'aws4_request')
        query = urllib.parse.urlencode(sorted(query), quote_via=urllib.parse.quote)
        path = urllib.parse.quote(path)
        signed = {'host': f'{HOST}:{self.port}', 'x-amz-content-sha256': hashlib.sha256(body).hexdigest(),
                  'x-amz-date': now}
        canonical = '\n'.join([method, path, query, *(f'{name}:{value}' for name, value in signed.items()), '',
                               ';'.join(signed), signed['x-amz-content-sha256']])
        text = '\n'.join(['AWS4-HMAC-SHA256', now, '/'.join(scope), hashlib.sha256(canonical.encode()).hexdigest()])
        key = f'AWS4{self.secret_key}'.encode()
        for part in (*scope, text):
            key = hmac.digest(key, part.encode(), 'sha256')
        authorization = (f'AWS4-HMAC-SHA256 Credential={self.access_key}/{"/".join(scope)}, '
                         f'SignedHeaders={";".join(signed)}, Signature={key.hex()}')
        if time.monotonic() > self.used + IDLE_SECONDS:
            self.connection.close()
        self.used = time.monotonic()
        try:
            self.connection.request(method, f'{path}?{query}', body,
                                    {**signed, **dict(headers), 'Authorization': authorization})
            response = self.connection.getresponse()
            return response.status, response.read()
        except BaseException:
            self.connection.close()
            raise

    def must(self, *arguments, **options):
        status, body = self.request(*arguments, **options)
        expect(f'status of {arguments[:2]} ({body[:300]})', 200, status)
        return body

    def names(self, prefix=''):
        names, token = [], []
        while True:
            page = ElementTree.fromstring(
                self.must('GET', f'/{BUCKET}', [('list-type', '2'), ('prefix', f'{PREFIX}/{prefix}'), *token]))
            names += [key.text.removeprefix(PREFIX + '/') for key in page.iterfind('{*}Contents/{*}Key')]
            if page.findtext('{*}IsTruncated') != 'true':
                return sorted(names)
            token = [('continuation-token', page.findtext('{*}NextContinuationToken'))]

    def get(self, name):
        status, body = self.request('GET', f'/{BUCKET}/{PREFIX}/{name}')
        expect(f'status {status} of {name} is 200 or 404', True, status in (200, 404))
        return body if status == 200 else None

    def put(self, name, data):
        self.must('PUT', f'/{BUCKET}/{PREFIX}/{name}', body=data)

    def delete(self, name):
        expect(f'status of the deletion of {name}', 204, self.request('DELETE', f'/{BUCKET}/{PREFIX}/{name}')[0])


class Minio(S3Server):
    """Millrace gets its credentials from a file."""
    name, program = 'MinIO', 'minio'

    def __init__(self, parent=BUILD, tls=False):
        super().__init__(parent, tls)
        self.console_port = free_port()
        self.settings['remote.storage.s3.credentials.file'] = self.home / 'credentials'
        self.write_credentials()

    def launch(self):
        return (['server', self.data, '--address', f'{HOST}:{self.port}', '--console-address',
                 f'{HOST}:{self.console_port}', '--certs-dir', self.home, '--quiet'],
                {'MINIO_ROOT_USER': self.access_key, 'MINIO_ROOT_PASSWORD': self.secret_key, 'MINIO_UPDATE': 'off',
                 'MINIO_BROWSER': 'off', 'MINIO_CALLHOME_ENABLE': 'off'})

    def write_credentials(self, access_key=ACCESS_KEY, secret_key=SECRET_KEY, token=None):
        new = self.home / 'credentials.new'
        new.touch(0o600)
        new.write_text(f'[default]\naws_access_key_id = {access_key}\naws_secret_access_key = {secret_key}\n' +
                       (f'aws_session_token = {token}\n' if token else ''))
        new.replace(self.home / 'credentials')

    def temporary_credentials(self):
        """An access key, its secret and its session token."""
        response = ElementTree.fromstring(self.must(
            'POST', '/', body=b'Action=AssumeRole&Version=2011-06-15', service='sts',
            headers={'Content-Type': 'application/x-www-form-urlencoded'}))
        return [response.findtext('.//{*}' + name) for name in ('AccessKeyId', 'SecretAccessKey', 'SessionToken')]


class Seaweed(S3Server):
    """Millrace gets its credentials from the environment."""
    name, program = 'SeaweedFS', 'weed'

    def __init__(self, parent=BUILD):
        super().__init__(parent)
        self.environment = {'AWS_ACCESS_KEY_ID': ACCESS_KEY, 'AWS_SECRET_ACCESS_KEY': SECRET_KEY}
        self.ports = {f'{part}.port{kind}': free_port() for part in ('master', 'volume', 'filer', 's3')
                      for kind in ('', '.grpc')} | {'s3.port': self.port, 's3.port.iceberg': 0}

    def launch(self):
        return (['server', f'-dir={self.data}', f'-ip={HOST}', f'-ip.bind={HOST}', '-master.telemetry=false',
                 '-master.peers=none', '-master.volumeSizeLimitMB=256', '-volume.max=20', '-s3',
                 *(f'-{name}={port}' for name, port in self.ports.items())], self.environment)

    def kill(self):
        """Also removes the sockets that it has made for its ports, whose folder is not a setting."""
        super().kill()
        for port in self.ports.values():
            for path in pathlib.Path('/tmp').glob(f'seaweedfs-*-{port}.sock'):
                path.unlink()
