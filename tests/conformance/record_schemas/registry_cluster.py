"""A local cluster with the built-in schema registry, and a client for tables of requests."""
import base64
import contextlib
import dataclasses
import http.client
import json
import pathlib
import re
import ssl
import urllib.request

from cluster import MILLRACE, NO_PERIODIC_ELECTION, await_equal, wait_until
from ports import MEMBER_OFFSETS, cluster_port
from suite import HANG_SECONDS, Failure, expect
from upgrade import LoadedCluster

MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json'
PASSWORD = 'hidden-7e41'  # of every user


def is_listening(port):
    """Asks the kernel, because a connection would count against the listener's limits."""
    return f':{port:04X} 00000000:0000 0A ' in pathlib.Path('/proc/net/tcp').read_text()


def record(name='R', *fields, **members):
    """The body for an Avro record. A field is a dictionary, or the name of an int, which has a default after a `?`."""
    fields = [each if isinstance(each, dict) else
              {'name': each.rstrip('?'), 'type': 'int', **({'default': 0} if each.endswith('?') else {})}
              for each in fields]
    return {'schema': json.dumps({'type': 'record', 'name': name, 'fields': fields}, separators=(',', ':')), **members}


def referring(name, target, subject, version=1):
    return record(name, {'name': 'part', 'type': target},
                  references=[{'name': target, 'subject': subject, 'version': version}])


@dataclasses.dataclass
class Error:
    code: int
    words: str = ''


def contains(got, expected):
    """Equality, except that an object may have further members. None stands for an absent member."""
    if isinstance(expected, dict):
        return isinstance(got, dict) and all(contains(got.get(name), each) for name, each in expected.items())
    if isinstance(expected, list):
        return isinstance(got, list) and len(got) == len(expected) and all(map(contains, got, expected, strict=True))
    return got == expected


class Client:
    def __init__(self, port, context=None, authorization=None):
        self.port, self.context = port, context
        self.url = f'{"https" if context else "http"}://127.0.0.1:{port}'
        self.headers = {'Content-Type': MEDIA_TYPE, **({'Authorization': authorization} if authorization else {})}

    def exchange(self, request, body=None, headers=None):
        """The response to a request such as 'GET /subjects', and its body."""
        connection = (http.client.HTTPSConnection('127.0.0.1', self.port, timeout=HANG_SECONDS, context=self.context)
                      if self.context else http.client.HTTPConnection('127.0.0.1', self.port, timeout=HANG_SECONDS))
        with contextlib.closing(connection):
            connection.request(*request.split(), json.dumps(body).encode() if isinstance(body, dict) else body,
                               self.headers | (headers or {}))
            response = connection.getresponse()
            text = response.read().decode()
        try:
            return response, json.loads(text)
        except ValueError:
            return response, text

    def status(self, *request):
        return self.exchange(*request)[0].status

    def ask(self, *request):
        response, got = self.exchange(*request)
        expect(f'the status of {request[0]} ({got})', 200, response.status)
        return got

    def register(self, subject, body):
        return self.ask(f'POST /subjects/{subject}/versions', body)['id']

    def check(self, *rows):
        """A row has the arguments of `exchange`, and then an Error or what the response contains."""
        wrong = []
        for *request, expected in rows:
            response, got = self.exchange(*request)
            if isinstance(expected, Error):
                right = (response.status == int(str(expected.code)[:3]) and contains(got, {'error_code': expected.code})
                         and expected.words in got['message'])
            else:
                right = response.status == 200 and contains(got, expected)
            if not right:
                wrong.append(f'{str(request):.200}: expected {expected!s:.300}, got {response.status} {got!s:.400}')
        if wrong:
            raise Failure('\n'.join(wrong))


class RegistryCluster(LoadedCluster):
    """Each node's registry takes a free port at every start. As a context manager, it stops at the end."""

    def __init__(self):
        super().__init__()
        self.local = pathlib.Path(self.home, '.local')
        self.nodes = self.context = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def launch(self, nodes, *options, program=MILLRACE):
        secure = '--secure' in options
        self.is_up, self.nodes = True, range(1, nodes + 1)
        self.run('dev', 'up', '--controllers', '1', '--nodes', str(nodes), '--port', str(cluster_port()), *options,
                 '--set-controller', NO_PERIODIC_ELECTION,
                 f'--set=schema.registry.listener={"https" if secure else "http"}://127.0.0.1:0', program=program)
        self.context = ssl.create_default_context(cafile=self.local / 'tls/authority.pem') if secure else None

    def log(self, node):
        return (self.local / f'node-{node}.log').read_text()

    def await_port(self, server, event):
        """The port in the server's latest `event`. A thread writes the log, so a server can answer before that line is
        in the file, which then still ends with the closed port of an earlier start."""
        def open_port():
            ports = re.findall(rf'event={event} .*port=(\d+)', (self.local / f'{server}.log').read_text())
            return ports and is_listening(int(ports[-1])) and int(ports[-1])
        return wait_until(f'{event} in the log of {server}', HANG_SECONDS, open_port)

    def client(self, node=1, user=None, password=PASSWORD, token=None):
        port = self.await_port(f'node-{node}', 'registry_listening')
        basic = user and 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()
        return Client(port, self.context, f'Bearer {token}' if token else basic)

    def profile(self, key):
        return re.search(f'(?m)^{key}=(.*)', (self.local / 'profile').read_text())[1]

    def pid(self, node=1):
        return int((self.local / f'node-{node}.pid').read_text().split()[0])

    def children(self, node=1):
        """The ids of the node's parser processes."""
        found = []
        for path in pathlib.Path('/proc').glob('[0-9]*/stat'):
            with contextlib.suppress(OSError):
                if int(path.read_text().rpartition(')')[2].split()[1]) == self.pid(node):
                    found.append(int(path.parent.name))
        return found

    def partition(self):
        described = json.loads(self.run('topic', 'describe', '_schemas', '-o', 'json'))
        return described['topics'][0]['partitions'][0]

    def metrics(self):
        """Those of the first node's registry, without their prefix."""
        port = int(self.profile('bootstrap').split(',')[0].split(':')[1]) + MEMBER_OFFSETS[2]
        with urllib.request.urlopen(f'http://127.0.0.1:{port}/metrics', timeout=HANG_SECONDS) as response:
            return {name: float(value)
                    for name, value in re.findall(r'(?m)^millrace_registry_(\S+) (\S+)', response.read().decode())}

    def add_user(self, user, *grants):
        """The ACLs come first, so that a node that accepts the password has them too."""
        for grant in grants:
            self.run('acl', 'add', user, *grant.split())
        self.run('user', 'create', user, input=PASSWORD + '\n')
        wait_until(f'all nodes know {user}', HANG_SECONDS,
                   lambda: all(self.client(node, user).status('GET /') == 200 for node in self.nodes))

    def adopt(self):
        self.run('topic', 'set', '_schemas', 'schema.registry.managed=true', 'cleanup.policy=compact',
                 'durability=fsync', 'unclean.leader.election.enable=false', '--yes')

    def release(self):
        self.run('topic', 'set', '_schemas', 'schema.registry.managed=false', '--yes')
        await_equal('the modes', {'READONLY'}, lambda: {self.client(n).ask('GET /mode')['mode'] for n in self.nodes})
