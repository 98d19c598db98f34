"""Follows docs/single-sign-on.md with a real oauth2-proxy, a mock provider and a generated cluster of one machine, and
reads that cluster's audit log. Only addresses and paths of the page and of the generated files are replaced."""
import contextlib
import http.client
import http.cookies
import http.server
import json
import os
import pathlib
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import urllib.parse

import clients
import ports
from cluster import MILLRACE, await_equal, wait_until
from issuer import Key, token
from manual_files import blocks
from suite import HANG_SECONDS, ROOT, ServerProcess, command, expect, expect_in

PAGE = 'single-sign-on.md'
CONSOLE = 'https://console.example.com'
PROXY_HOME = os.path.join(ROOT, 'build', 'oauth2-proxy')
SECRET_VALUE = 'card-4711'


class ProviderHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, body, location=''):
        text = json.dumps(body).encode()
        self.send_response(status)
        for name, value in (('Content-Type', 'application/json'), ('Content-Length', len(text)),
                            ('Location', location)):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):  # noqa: N802
        provider, url = self.server, urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        if url.path == '/authorize' and provider.user:
            code = secrets.token_hex()
            provider.grants[code] = provider.user
            self.answer(302, {}, query['redirect_uri'] + '?' + urllib.parse.urlencode({'code': code,
                                                                                       'state': query['state']}))
        elif url.path == '/authorize':
            self.answer(200, 'the login form')
        elif url.path == '/logout':
            provider.user = None if query['id_token_hint'] in provider.issued else provider.user
            self.answer(200, {})
        elif url.path == '/keys':
            self.answer(200, {'keys': [provider.key.public]})
        else:
            self.answer(200, {'issuer': provider.url, 'authorization_endpoint': provider.url + '/authorize',
                              'token_endpoint': provider.url + '/token', 'jwks_uri': provider.url + '/keys',
                              'id_token_signing_alg_values_supported': ['RS256']})

    def do_POST(self):  # noqa: N802
        provider = self.server
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers['Content-Length'])).decode()))
        grant = form.get('code') or form['refresh_token']
        user = provider.grants[grant]
        provider.issued.append(token(provider.key, subject=f'id-of-{user}', iss=provider.url, aud='millrace-console',
                                     email=f'{user}@example.com', groups=provider.groups[user]))
        self.answer(200, {'access_token': 'opaque', 'token_type': 'Bearer', 'expires_in': 600, 'refresh_token': grant,
                          'id_token': provider.issued[-1]})


class Provider(http.server.ThreadingHTTPServer):
    """OpenID Connect's code flow. `user` is who is logged in at the provider."""

    def __init__(self, home, certificate):
        super().__init__(('127.0.0.1', 0), ProviderHandler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url, self.key = f'https://127.0.0.1:{self.server_port}', Key(home, 'provider')
        self.user, self.grants, self.issued = None, {}, []
        self.groups = {'ana': ['payments', 'staff'], 'bob': ['staff']}
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Browser:
    """Follows redirects and keeps the console's cookies. The console's name leads to the proxy on loopback."""

    def __init__(self, site):
        self.site, self.cookies = site, {}

    def ask(self, method, url, body=None, **headers):
        """The status and the text of the last response."""
        target = urllib.parse.urlsplit(urllib.parse.urljoin(CONSOLE, url))
        own = target.port is None
        if own:
            headers |= {'Host': target.netloc, 'Cookie': '; '.join(map('='.join, self.cookies.items()))}
        with contextlib.closing(http.client.HTTPSConnection('127.0.0.1', target.port or self.site.proxy_port,
                                                            timeout=HANG_SECONDS, context=self.site.trust)) as link:
            link.request(method, f'{target.path}?{target.query}', body, {'Accept': 'text/html', **headers})
            response = link.getresponse()
            text = response.read().decode()
        for line in response.headers.get_all('Set-Cookie', []):
            self.cookies |= {name: each.value for name, each in http.cookies.SimpleCookie(line).items()}
        self.cookies = {name: value for name, value in self.cookies.items() if value}
        if response.status == 302:
            return self.ask('GET', response.headers['Location'], **{'Sec-Fetch-Site': 'cross-site'})
        return response.status, text

    def api(self, method, path, body=None, status=200):
        code, text = self.ask(method, '/api/v1' + path, None if body is None else json.dumps(body), **{
            'Accept': '*/*', 'Content-Type': 'application/json', 'Origin': CONSOLE, 'Sec-Fetch-Site': 'same-origin'})
        expect(f'{method} {path} ({text[:300]})', status, code)
        return json.loads(text)


class Site:
    def __init__(self, stack):
        self.stack, self.home = stack, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.ports = {number: ports.free_port() for number in ('9092', '9093', '9644', '9645')}
        self.proxy_port, self.proxy, self.provider, self.trust = ports.free_port(), None, None, None
        path = (os.path.dirname(os.path.abspath(MILLRACE)), f'{PROXY_HOME}/bin', os.environ['PATH'])
        self.environment = {'HOME': str(self.home), 'PATH': os.pathsep.join(path)}

    def shell(self, script):
        return command(['bash', '-ec', script], HANG_SECONDS, cwd=self.home, env=self.environment)

    def local(self, text):
        for old, new in (('https://login.example.com', self.provider.url), ('m1.example', '127.0.0.1'),
                         ('0.0.0.0:443', f'127.0.0.1:{self.proxy_port}'), ('0.0.0.0', '127.0.0.1'),
                         ('/etc/millrace', self.home / 'cluster/hosts/127.0.0.1'), ('/var/lib/millrace', self.home),
                         ('/var/log/millrace', self.home),
                         *((mark + number + end, f'{mark}{port}{end}') for number, port in self.ports.items()
                           for mark, end in ((':', '\n'), (':', '"'), ('=', '\n')))):
            text = text.replace(old, str(new))
        return text

    def start_proxy(self, options=''):
        self.stop_proxy()
        start = blocks(PAGE, 'The proxy')[1].splitlines()[-1]
        with (self.home / 'proxy.log').open('a') as log:
            self.proxy = subprocess.Popen(['bash', '-c', f'exec env {start} {options}'], cwd=self.home, stdout=log,
                                          stderr=log, env=self.environment)

        def listens():
            expect(f'the exit of the proxy ({(self.home / "proxy.log").read_text()})', None, self.proxy.poll())
            with socket.socket() as probe:
                return probe.connect_ex(('127.0.0.1', self.proxy_port)) == 0

        wait_until('the proxy', HANG_SECONDS, listens)

    def stop_proxy(self):
        if self.proxy:
            self.proxy.kill()
            self.proxy.wait()

    def log_in(self, user):
        self.provider.user, browser = user, Browser(self)
        expect_in('the page after the login', 'console.js', browser.ask('GET', '/')[1])
        return browser

    def audited(self, **members):
        lines = (self.home / 'controller-audit.log').read_text().split('\n')[:-1]
        return [record for record in map(json.loads, lines) if members.items() <= record.items()]


def the_page_sets_it_up(site):
    command([f'{ROOT}/deploy/conda_forge.sh', PROXY_HOME, 'oauth2-proxy=7'], clients.FETCH_SECONDS)
    site.shell('millrace generate cluster 127.0.0.1:a --audit-log')
    host = site.home / 'cluster/hosts/127.0.0.1'
    site.trust = ssl.create_default_context(cafile=host / 'authority.pem')
    site.provider = site.stack.enter_context(Provider(site.home, host / 'server.pem'))
    site.stack.callback(site.provider.shutdown)
    lines, grants = blocks(PAGE, 'The controllers')
    # A real provider has a certificate that the system trusts.
    lines += ('oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule '
              'required ssl.truststore.location="/etc/millrace/authority.pem";\n')
    for role, added in (('controller', lines), ('node', '')):
        file = host / f'{role}.properties'
        # HTTPS is the default only off loopback.
        file.write_text(site.local(file.read_text() + 'http.ssl.enable=true\n' + added))
        server = ServerProcess([f'{MILLRACE}-{role}', '--config', file], env=site.environment)
        site.stack.callback(site.stack.enter_context(server).stop)
    for file in (site.home / 'cluster/member.conf', *site.home.glob('.config/millrace/**/prod*')):
        file.write_text(site.local(file.read_text()))
    site.shell('millrace -X @cluster/member.conf status --wait\n'
               'millrace -X @cluster/member.conf user create admin --password-file cluster/admin.password\n'
               f'millrace profile use prod\n{grants}millrace queue create payments.jobs -p 1')
    for name, source in (('console.pem', 'server.pem'), ('console.key', 'server.pem'), ('authority.pem',) * 2):
        shutil.copy(host / source, site.home / name)
    configuration, commands = blocks(PAGE, 'The proxy')
    (site.home / 'client.secret').write_text('of-the-client')
    (site.home / 'oauth2-proxy.cfg').write_text(site.local(configuration + blocks(PAGE, 'Logging out')[0]))
    site.shell(commands.splitlines()[0])
    site.stack.callback(site.stop_proxy)
    site.start_proxy()


def users_have_their_groups_rights(site):
    expect_in('before a login', 'the login form', Browser(site).ask('GET', '/')[1])
    ana, bob = site.log_in('ana'), site.log_in('bob')
    session = ana.api('GET', '/session')
    expect('the session', (True, ['Group:payments', 'Group:staff'], False),
           (session['user'].endswith('ana@example.com'), session['groups'], session['has_session']))
    ana.api('POST', '/topics/payments.jobs/messages', {'value': SECRET_VALUE})
    expect_in('the messages', SECRET_VALUE, str(ana.api('GET', '/topics/payments.jobs/messages')))
    bob.api('GET', '/topics/payments.jobs/messages', status=403)
    expect('the topics of a user without ACLs', [], bob.api('GET', '/topics')['items'])
    await_equal('the login in the audit log', session['groups'], lambda: next(
        (each['groups'] for each in site.audited(event='authentication', principal='User:' + session['user'])), None))


def records_read_and_written_are_audited(site):
    ana, jobs, dead = site.log_in('ana'), 'payments.jobs', 'dlq.payments.jobs'
    principal = 'User:' + ana.api('GET', '/session')['user']
    site.shell(f'seq 3 | millrace produce {jobs}; millrace consume {jobs} --queue -c 4 --ack reject\n'
               'millrace acl add Group:payments Describe cluster')
    await_equal('the dead letters', 4, lambda: ana.api('GET', f'/queue/dead-letters?id={jobs}')['dead'])
    for _ in range(3):
        for path in ('messages', 'messages?export=true', 'keys'):
            ana.api('GET', f'/topics/{jobs}/{path}')
        ana.api('POST', f'/topics/{dead}/search?value={SECRET_VALUE}', {})
    ana.api('POST', f'/topics/{jobs}/messages', {'value': 'x' * 1_500_000}, status=413)
    ana.api('POST', f'/queue/dead-letter?id={jobs}&partition=0&offset=0', {})
    ana.api('DELETE', f'/queue/dead-letter?id={jobs}&partition=0&offset=1')
    ana.api('POST', f'/queue/redrive?id={jobs}', {})

    def lines(event, *names):
        return [tuple(map(each.get, ('principal', 'action', 'topic', *names))) for each in site.audited(event=event)]

    await_equal('the writes', [(principal, 'produce', jobs, None, 0, 1), (principal, 'return', jobs, jobs, 4, 1),
                               (principal, 'discard', dead, jobs, 1, 1), (principal, 'redrive', jobs, jobs, 5, 2)],
                lambda: lines('records_written', 'queue', 'offset', 'count'))
    expect('the reads', [(principal, 'view', jobs), (principal, 'export', jobs), (principal, 'keys', jobs),
                         (principal, 'search', dead)], lines('records_read'))
    expect('a value or a search in the audit log', False, SECRET_VALUE in str(site.audited()))


def signing_out_ends_both_sessions(site):
    ana = site.log_in('ana')
    expect_in('the page afterwards', 'the login form', ana.ask('GET', '/oauth2/sign_out')[1])
    ana.api('GET', '/topics', status=401)


def a_refreshed_token_brings_new_groups(site):
    site.start_proxy('--cookie-refresh=1s')
    bob = site.log_in('bob')
    site.provider.groups['bob'] = ['payments']
    await_equal('the groups', ['Group:payments'], lambda: bob.api('GET', '/session')['groups'])


def run(suite):
    with contextlib.ExitStack() as stack:
        site = Site(stack)
        for step in (the_page_sets_it_up, users_have_their_groups_rights, records_read_and_written_are_audited,
                     signing_out_ends_both_sessions, a_refreshed_token_brings_new_groups):
            suite.test(step.__name__.replace('_', ' '), step, site)
