"""Starts three controllers and three nodes from the files that the manual prints: first plain, and then with the lines
of the pages on TLS, SASL and OAuth added in turn. Only addresses and paths are replaced."""
import contextlib
import json
import os
import pathlib
import re
import tempfile

import issuer
import ports
from cluster import MILLRACE
from suite import HANG_SECONDS, ROOT, Failure, ServerProcess, command, expect, expect_in

MACHINES = (1, 2, 3)
PROGRAMS = os.path.dirname(os.path.abspath(MILLRACE))


def blocks(page, heading):
    """The code blocks of a section."""
    text = pathlib.Path(ROOT, 'docs', page).read_text(encoding='utf-8').split(f'\n## {heading}\n')[1]
    return re.findall(r'(?ms)^```\w*\n(.*?)^```', text.split('\n## ')[0])


def settings(text):
    return dict(re.findall(r'(?m)^([\w.]+)=(.*)$', text))


class Site:
    def __init__(self, home):
        self.home, self.port = pathlib.Path(home), ports.cluster_port()
        controller, node = blocks('installation.md', 'A plain cluster by hand')
        self.files = {'controller': settings(controller), 'node': settings(node)}

    def local(self, text):
        def address(found):
            return f'127.0.0.1:{self.port + (int(found[1]) - 1) * ports.MEMBER_STEP + int(found[2]) - 9092}'

        return re.sub('/etc/millrace|/run/secrets', str(self.home), re.sub(r'm(\d)\.example:(\d+)', address, text))

    def write(self, name, values):
        path = self.home / name
        path.write_text(self.local(''.join(f'{key}={value}\n' for key, value in values.items())), encoding='utf-8')
        path.chmod(0o600)
        return path

    def shell(self, script):
        return command(['bash', '-ec', self.local(script)], HANG_SECONDS, cwd=self.home, input='change-me\n',
                       env={'HOME': str(self.home), 'PATH': PROGRAMS + os.pathsep + os.environ['PATH']})

    def file_of(self, role, machine, data):
        values = {key: value.replace('/var/lib/millrace', f'{data}/{machine}')
                  for key, value in self.files[role].items()}
        for key in ('listeners', 'advertised.listeners'):
            values[key] = re.sub('//.*:', f'//m{machine}.example:', values[key])
        return self.write(f'{role}-{machine}.properties', values | {'node.id': machine, 'http.port': 0})

    @contextlib.contextmanager
    def running(self, client_options):
        """A new cluster, which is healthy."""
        with contextlib.ExitStack() as stack:
            data = stack.enter_context(tempfile.TemporaryDirectory(dir=self.home))
            log = stack.enter_context(open(f'{data}/log', 'a', encoding='utf-8'))
            for role in self.files:
                for machine in MACHINES:
                    words = [f'{PROGRAMS}/millrace-{role}', '--config', self.file_of(role, machine, data)]
                    stack.callback(stack.enter_context(ServerProcess(words, stdout=log, stderr=log)).stop)
            try:
                for machine in MACHINES:
                    self.shell(f'millrace status --wait --bootstrap m{machine}.example:9092 {client_options}')
                self.shell(f'millrace topic create orders --bootstrap m1.example:9092 {client_options}')
                yield
            except Failure as failure:
                raise Failure(f'{failure}\n{pathlib.Path(log.name).read_text(encoding="utf-8")[-2000:]}') from None


def plain(site):
    with site.running(''):
        expect('the record', 'change-me\n', site.shell('millrace produce orders -b m1.example:9092 >&2\n'
                                                      'millrace consume orders -b m1.example:9092 --from 0 --exit'))


def with_tls(site):
    lines, client = blocks('tls.md', 'Enabling TLS')
    site.files['node'] |= settings(lines)
    site.files['controller'] |= dict(list(settings(lines).items())[-3:])
    site.shell('openssl req -x509 -newkey rsa:2048 -nodes -keyout server.pem -out authority.pem -subj /CN=server '
               '-addext subjectAltName=IP:127.0.0.1; cat authority.pem >> server.pem')
    with site.running(client[client.index('-X'):].strip()):
        expect_in('the topics', 'orders', site.shell(client))


def client_settings():
    return settings(blocks('security.md', 'Connecting a client')[0]) | {
        'bootstrap.servers': 'm1.example:9092', 'ssl.truststore.location': 'authority.pem'}


def with_sasl(site):
    lines, commands = blocks('security.md', 'SASL authentication')
    for values in site.files.values():
        values.update(settings(lines))
    site.write('member.conf', client_settings() | {'sasl.jaas.config': settings(lines)['sasl.jaas.config']})
    site.write('alice.conf', client_settings())
    with site.running('-X @member.conf'):
        site.shell(commands)
        expect_in('the topics', 'orders', site.shell('millrace -X @alice.conf topic ls'))


def with_oauth(site):
    values = settings(blocks('oauth.md', 'Servers')[0])
    key = issuer.Key(site.home, 'provider')
    (site.home / 'keys').write_text(json.dumps({'keys': [key.public]}), encoding='utf-8')
    (site.home / 'token').write_text(issuer.token(key, iss=values['sasl.oauthbearer.expected.issuer']), 'utf-8')
    site.files['node'] |= values | {'sasl.oauthbearer.jwks.endpoint.url': f'file:{site.home}/keys'}
    client = client_settings() | settings(blocks('oauth.md', 'Clients')[0])
    del client['sasl.jaas.config']
    site.write('token.conf', client)
    with site.running('-X @member.conf'):
        expect_in('the topics', 'orders', site.shell('millrace -X @token.conf topic ls'))


def run(suite):
    with tempfile.TemporaryDirectory(prefix='millrace-manual-') as home:
        site = Site(home)
        for step in (plain, with_tls, with_sasl, with_oauth):
            suite.test(f'a cluster by hand: {step.__name__}', step, site)
