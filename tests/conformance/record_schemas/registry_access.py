"""The registry of a cluster with HTTPS, passwords, tokens and ACLs, and Confluent's serializers as its clients."""
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess

import access_groups
import clients
from cluster import MILLRACE, await_equal
from issuer import Key, openssl, token
from ports import free_port
from registry_cluster import PASSWORD, Client, Error, RegistryCluster, record, referring
from serializers import FOLDER, go_client, python_client
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

DENIED = Error(40301)
FORMATS = ('avro', 'protobuf', 'json')
JAVASCRIPT_PACKAGES = ('@confluentinc/schemaregistry@1.10.1', clients.KAFKAJS)
# Compatible changes after which the clients' records have the same values.
EVOLUTION = (('order.avsc', '"NEW", ', '"NEW", "HELD", '), ('order.json', '["id", "address"]', '["id"]'),
             ('order.proto', 'bytes token = 9;', 'bytes token = 9; string coupon = 12;'))
# The Go client knows Confluent's decimal only under another path than the other clients.
OWN_DECIMAL = (('order.proto', 'import "confluent/type/decimal.proto";', ''),
               ('order.proto', 'confluent.type.', 'common.'),
               ('address.proto', '}', '} message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }'))
# Each of these users has the operation of its name on the topic `orders`.
OPERATIONS = ('Describe', 'Write', 'Delete', 'AlterConfigs', 'Alter')
ORDER = record('Order')


def javascript_client():
    folder = os.path.join(BUILD, 'js-serializers')
    clients.fetched('js-serializers', ' '.join(JAVASCRIPT_PACKAGES), lambda: command(
        [clients.needs('npm'), 'install', '--silent', '--no-audit', '--no-fund', '--ignore-scripts', '--prefix',
         folder, *JAVASCRIPT_PACKAGES], clients.FETCH_SECONDS))
    return ['env', f'NODE_PATH={folder}/node_modules', clients.needs('node'), 'client.js']


def copy_schemas(target, changes):
    """Makes a folder for the serializers to run in."""
    shutil.copytree(FOLDER, target)
    for name, old, new in changes:
        path = pathlib.Path(target, name)
        path.write_text(path.read_text().replace(old, new))
    return target


class Secured(RegistryCluster):
    def __init__(self):
        super().__init__()
        self.key = Key(self.home, 'issuer')

    def start_with_users(self):
        oauth = ('--set=' + each.replace('=PLAIN', '=SCRAM-SHA-512,PLAIN') for each in access_groups.settings(self.key)
                 if 'oauthbearer' in each.lower())
        self.launch(3, '--secure', '--set=group.initial.rebalance.delay.ms=0', *oauth)
        self.restart_with(1, f'audit.log.file={self.home}/audit')
        self.run('config', 'set', 'cluster', access_groups.CLAIM_KEY + '=groups')
        for principal in ('Group:sales', 'tom'):
            self.run('acl', 'add', principal, 'Write', 'topic:orders')
        for operation in OPERATIONS:
            self.add_user(operation, f'{operation} topic:orders')
        self.run('topic', 'create', 'orders', '-p', '1')
        self.add_user('owner', 'Write topic:shop/*')
        self.add_user('operator', 'Alter cluster')
        self.add_user('stranger', 'producer topic:other', 'Write topic:bank/* --deny')
        self.add_user('writer', 'producer topic:by-*')
        self.add_user('reader', 'consumer topic:by-* group:unused')

    def restart_with(self, node, line):
        with (self.local / f'node-{node}.properties').open('a') as file:
            print(line, file=file)
        self.restart('node', node)

    def each_route_needs_its_right(self):
        guid = self.client(1, 'Write').ask('POST /subjects/orders-value/versions', ORDER)['guid']
        everybody, subject = (*OPERATIONS, 'operator', 'stranger'), '/subjects/orders-value'
        readers = ('Describe', 'Write', 'Delete', 'Alter')  # as in Kafka, AlterConfigs does not imply Describe
        settings = (('config', {'compatibility': 'FULL'}), ('mode', {'mode': 'READWRITE'}))
        for allowed, *request in (
                *((everybody, f'GET /{path}') for path in ('config', 'mode', 'schemas/types')),
                *((readers, f'GET /schemas/{path}') for path in (
                    'ids/1', 'ids/1/schema', 'ids/1/subjects', 'ids/1/versions', f'guids/{guid}', f'guids/{guid}/ids')),
                *((readers, f'GET {subject}/versions{tail}') for tail in ('', '/1', '/1/schema', '/1/referencedby')),
                *((readers, f'GET /{name}/orders-value?defaultToGlobal=true') for name, _ in settings),
                *((readers, f'POST /compatibility{subject}/versions{tail}', ORDER) for tail in ('', '/1')),
                (readers, f'POST {subject}', ORDER),
                *((['Write'], f'POST /subjects/orders-{tail}/versions', record(metadata={'properties': {'a': 'b'}}))
                  for tail in ('key', 'shop.Order')),
                (readers, 'GET /subjects/orders-key/metadata?key=a&value=b'),
                *(([user], f'{method} /{name}{tail}', body) for name, body in settings for method in ('PUT', 'DELETE')
                  for user, tail in (('AlterConfigs', '/orders-value'), ('operator', ''))),
                *((['Delete'], f'DELETE /subjects/orders-{tail}{query}')
                  for tail in ('key/versions/1', 'shop.Order') for query in ('', '?permanent=true'))):
            expect(request[0], {None: 401} | {user: 200 if user in allowed else 403 for user in everybody},
                   {user: self.client(1, user).status(*request) for user in (None, *everybody)})

    def lists_are_filtered_and_imports_shared(self):
        shared = '/subjects/shop%2Fmoney'
        self.client(1, 'Describe').check(('POST /subjects/free/versions', record('Money'), DENIED))
        self.client(1, 'owner').check((f'POST {shared}/versions', record('Money'), {}))
        self.client(1, 'Write').check(('POST /subjects/orders-key/versions', referring('K', 'Money', 'shop/money'), {}))
        self.client(2, 'stranger').check(
            ('GET /subjects', ['shop/money']), ('GET /schemas', [{'subject': 'shop/money'}]),
            ('GET /millrace/overview', {'total': 1}), (f'GET {shared}/versions/1/referencedby', []),
            (f'POST {shared}/versions', record('Money'), {}), (f'DELETE {shared}', DENIED),
            (f'POST {shared}/versions', record('Money', 'a?'), DENIED), ('GET /subjects/no-key/versions/1', DENIED),
            ('POST /subjects/other-key/versions', referring('K', 'Order', 'orders-value'), DENIED),
            ('POST /subjects/other-value/versions', ORDER, {'id': 1}), ('GET /schemas/ids/1/subjects', ['other-value']))
        self.client(1, 'stranger').check(('POST /subjects/orders-card-event/versions', ORDER, DENIED),
                                         ('POST /subjects/bank%2Fiban/versions', ORDER, DENIED))
        self.client(1, 'owner').check((f'POST {shared}/versions', record('Money', 'a?'), {'version': 2}))
        self.client(1, 'AlterConfigs').check(('PUT /config/orders-Old', {'alias': 'other-value'}, DENIED),
                                             ('PUT /config/orders', {'alias': 'orders-value'}, {}),
                                             ('PUT /mode/orders-New', {'mode': 'IMPORT'}, {}))
        self.client(1, 'stranger').check(('GET /subjects/orders/versions/1', DENIED))
        self.client(1, 'Write').check(('POST /subjects/orders-New/versions', record(id=900), Error(40301, 'cluster')))

    def tokens_and_their_groups(self):
        for claims, expected in (({'subject': 'tom'}, {'id': 1}), ({'groups': ['sales']}, {'id': 1}),
                                 ({'groups': ['other']}, DENIED), ({'subject': 'tom', 'seconds': -600}, Error(40101)),
                                 ({'subject': 'tom', 'aud': 'another'}, Error(40101)),
                                 ({'subject': 'Write'}, Error(40101, 'user with a password'))):
            api = self.client(token=token(self.key, **claims))
            api.check(('POST /subjects/orders-value/versions', ORDER, expected))

    def a_wrong_password_does_not_hinder_another_user(self):
        response, body = self.client(1, 'stranger', 'wrong').exchange('GET /subjects')
        expect('the refusal', (40101, 'Basic'), (body['error_code'], response.headers.get('WWW-Authenticate', '')[:5]))
        self.client(1, 'Describe').check(('GET /schemas/ids/1', ORDER))

    def changes_and_denials_are_audited(self):
        def entries():
            return [json.loads(line) for line in pathlib.Path(self.home, 'audit').read_text().split('\n')[:-1]]

        changes = [each for each in entries() if 'resources' in each]
        expect('the first change', [('Subject', 'orders-value', 1)],
               [(each['type'], each['name'], each['id']) for each in
                next(each for each in changes if each['api'] == 'RegisterSchema')['resources']])
        wanted = {('User:Write', 'RegisterSchema'), ('User:Delete', 'DeleteSubject'),
                  ('User:Delete', 'DeleteSchemaVersion'),
                  *((f'User:{user}', f'{verb}Schema{kind}') for user in ('operator', 'AlterConfigs')
                    for verb in ('Set', 'Delete') for kind in ('Config', 'Mode'))}
        expect('changes that are missing', set(), wanted - {(each['principal'], each['api']) for each in changes})
        await_equal('a denial', True, lambda: any(
            {'principal': 'User:stranger', 'api': 'GetSchema'}.items() <= each.items() for each in entries()))
        command([MILLRACE, 'topic', 'ls', '-b', self.profile('bootstrap').split(',')[0],
                 *(f'-X{each}' for each in ('security.protocol=SASL_SSL', 'sasl.mechanism=OAUTHBEARER',
                                            f'ssl.ca.location={self.local}/tls/authority.pem',
                                            'sasl.oauthbearer.token=' + token(self.key, groups=['sales'])))],
                HANG_SECONDS)
        await_equal('logins with a group', {'HTTP Bearer', 'OAUTHBEARER'},
                    lambda: {each['mechanism'] for each in entries() if each.get('groups') == ['Group:sales']})
        expect('a password is in the logs', False, PASSWORD in str(entries()) + self.log(1))

    def run_as(self, user, line, code=0, given=''):
        done = subprocess.run([MILLRACE, *line.split(), '-Xsasl.mechanism=SCRAM-SHA-512', f'-Xsasl.username={user}',
                               f'-Xsasl.password={PASSWORD}'], input=given, capture_output=True, text=True, check=False,
                              timeout=HANG_SECONDS, cwd=self.home, env=self.environment)
        expect(f'the exit code of {line} ({done.stderr})', code, done.returncode)
        return done.stdout + done.stderr

    def teams_keep_their_subjects(self):
        def add(subject, *fields):
            return f'POST /subjects/{subject.replace("/", "%2F")}/versions', record('Shared', *fields)

        self.add_user('old', 'All topic:old.*')  # as the preset of 0.6.0 granted it
        self.add_user('broad', 'All topic:c* topic:google.*', 'Write topic:com.example.*')
        self.add_user('keeper', 'Describe,DescribeConfigs cluster', 'DescribeConfigs group:*')
        self.add_user('service', 'producer topic:web.orders')
        for team in ('web', 'pay'):
            self.add_user(team, f'team topic:{team}.*')
        self.client(1, 'web').check(
            (*add('web/price.proto'), {'version': 1}), (*add('web/price.proto', 'a?'), {'version': 2}),
            (*add('com.example.Free'), {'version': 1}), (*add('payroll.Slip'), {'version': 1}),
            (*add('google/type/money.proto'), {'version': 1}),
            *((*add(subject), Error(40301, f'Write on topic:{subject}'))
              for subject in ('pay.Refund', 'pay/refund.proto', 'old.Item', 'old/item.proto')))
        self.client(1, 'pay').check((*add('pay.Refund'), {'version': 1}), (*add('web/price.proto', 'b?'), DENIED),
                                    ('DELETE /subjects/web%2Fprice.proto', DENIED))
        self.client(1, 'service').check(
            (*add('web.Order'), {'version': 1}), (*add('web/order.proto'), {'version': 1}),
            (*add('web/price.proto', 'a?', 'b?'), DENIED), (*add('pay/order.proto'), DENIED))
        self.client(1, 'old').check((*add('old/item.proto'), {'version': 1}))
        self.add_user('colleague', 'team topic:old.*')
        self.client(1, 'old').check((*add('old/next.proto'), {'version': 1}))
        for prefix, warns in (('pay', True), ('pay.', False)):
            expect(f'a warning for {prefix}', warns,
                   'separator' in self.run_as('keeper', f'acl add pay team topic:{prefix}* --dry-run'))

    def only_readers_of_real_dead_letters_get_their_schemas(self):
        def statuses(user, topic):
            schema, subject = schemas[topic], f'/subjects/{topic}-value'
            return {self.client(1, user).status(*request) for request in (
                *((f'GET /schemas/ids/{schema["id"]}{tail}',)
                  for tail in ('', '/schema', '/subjects', '/versions', f'?subject=dlq.{topic}-value')),
                *((f'GET /schemas/guids/{schema["guid"]}{tail}',) for tail in ('', '/ids')),
                *((f'GET {subject}/versions{tail}',) for tail in ('', '/1', '/1/schema', '/1/referencedby')),
                *((f'GET /{name}/{topic}-value?defaultToGlobal=true',) for name in ('config', 'mode')),
                (f'POST {subject}', bodies[topic]), (f'POST /compatibility{subject}/versions', bodies[topic]))}

        def direct(group, topic, code=0):
            self.run_as('nosy', f'config set group {group} errors.deadletterqueue.topic.name={topic} '
                        'errors.deadletterqueue.copy.record.enable=true', code)

        bodies = {f'pay.{name}': record(name.title(), 'cents') for name in ('jobs', 'named', 'created', 'other')}
        schemas = {topic: self.client(1, 'pay').ask(f'POST /subjects/{topic}-value/versions', body)
                   for topic, body in bodies.items()}
        self.add_user('nosy', 'All group:*', 'All topic:dlq.mine topic:dlq.pay.named topic:dlq.pay.created')
        self.add_user('support', 'Read topic:dlq.*')
        self.add_user('barred', 'Read topic:dlq.*', 'Describe topic:pay.* --deny')
        self.add_user('watcher', 'Describe,Write topic:dlq.*')
        self.run_as('nosy', 'topic create dlq.mine dlq.pay.named dlq.pay.created -p 1 '
                    '--config errors.deadletterqueue.group.enable=true')
        direct('pay.named', 'dlq.pay.named')
        direct('pay.other', 'dlq.mine')
        direct('pay.jobs', 'dlq.pay.jobs', 1)
        direct('mine', 'dlq.pay.jobs', 1)
        self.run_as('nosy', 'config set group pay.named errors.deadletterqueue.topic.verified=true', 1)

        self.run('config', 'set', 'cluster', 'topic.policy.configs=max.message.bytes<=2MiB')
        expect_in('the note', 'of dlq.pay.jobs to 2MiB', self.run_as('pay', 'queue create pay.jobs -p 1'))
        self.run('config', 'unset', 'cluster', 'topic.policy.configs')
        self.run_as('pay', 'produce pay.jobs --encode', given='{"cents": 5}')
        self.run_as('pay', 'consume pay.jobs --queue --ack reject -c 1')
        expect('a warning', False, 'warning' in self.run_as('keeper', 'acl rm pay --dry-run'))
        self.run('acl', 'rm', 'pay', '--yes')
        expect_in('the dead letter', '{"cents":5}', self.run_as('support', 'consume dlq.pay.jobs --decode -c 1'))
        for user, topics in (('support', ['pay.jobs']), ('nosy', schemas), ('barred', ['pay.jobs']),
                             ('watcher', ['pay.jobs'])):
            for topic in topics:
                expect(f'{user} asks for the schema of {topic}',
                       {200 if (user, topic) == ('support', 'pay.jobs') else 403}, statuses(user, topic))
        self.client(1, 'support').check(
            ('GET /subjects?subjectPrefix=pay.', ['pay.Refund', 'pay.jobs-value']),
            ('POST /subjects/pay.jobs-value/versions', record('Jobs', 'cents', 'a?'), DENIED),
            ('DELETE /subjects/pay.jobs-value', DENIED),
            ('PUT /config/pay.jobs-value', {'compatibility': 'NONE'}, DENIED))
        for user, topic in (('support', 'pay.jobs'), ('nosy', 'dlq.pay.jobs')):
            self.run_as(user, f'consume {topic} --exit', 1)
        expect_in('the denial', 'needs Describe on a topic that uses it',
                  self.run_as('barred', 'consume dlq.pay.jobs --decode -c 1'))
        # Like a queue of 0.6.0, this one has an owner whose right on the topic was not verified.
        self.run('acl', 'add', 'nosy', 'Describe', 'topic:pay.named')
        await_equal('once the owner has that right', {200}, lambda: statuses('support', 'pay.named'))
        expect_in('the warning', 'readers of dlq.pay.named get the schemas of pay.named through User:nosy',
                  self.run_as('keeper', 'acl rm nosy --dry-run'))

    def serializers_work_through_a_killed_node(self, full):
        programs = {'python': python_client()} | ({'go': go_client(), 'js': javascript_client()} if full else {})
        changes = OWN_DECIMAL if full else ()
        old, new = copy_schemas(self.local / 'old', changes), copy_schemas(self.local / 'new', changes + EVOLUTION)
        victim, authority = self.partition()['leader'], str(self.local / 'tls/authority.pem')
        nodes = sorted(self.nodes, key=lambda node: node != victim)
        urls = ','.join(self.client(node).url for node in nodes)

        def call(name, action, folder, author):
            login = {'CLIENT_USER': 'writer' if action == 'write' else 'reader', 'CLIENT_PASSWORD': PASSWORD,
                     'CLIENT_CA': authority, 'NODE_EXTRA_CA_CERTS': authority}
            return command([*programs[name], action, self.profile('bootstrap'), urls, f'by-{author}'], HANG_SECONDS,
                           cwd=folder, env=os.environ | login | {'CLIENT_DESCRIPTORS': 'order.pb'}).splitlines()

        topics = [f'by-{name}-{kind}' for name in programs for kind in FORMATS]
        self.run('topic', 'create', *topics, '-p', '1')
        for name in programs:
            call(name, 'write', old, name)
        self.run('dev', 'kill', 'node', str(victim))
        for name in programs:
            call(name, 'write', new, name)
        self.client(nodes[1], 'reader').check(*((f'GET /subjects/{topic}-value/versions', [1, 2]) for topic in topics))
        for name in programs:
            for author in programs:
                expect(f'what {name} reads', [f'by-{author}-{kind} 4' for kind in FORMATS],
                       call(name, 'read', new, author))
        self.restart('node', victim)

    def restart_with_certificates_suites_and_a_prefix(self):
        """Node 3 gets an SSL listener that would name certificates differently. Node 2 has only SASL_SSL."""
        path = self.local / 'node-3.properties'
        text = path.read_text().replace('protocol.map=', 'protocol.map=MUTUAL:SSL,')
        path.write_text(re.sub(r'(?m)^(advertised\.)?listeners=.*', rf'\g<0>,MUTUAL://127.0.0.1:{free_port()}', text))
        self.restart_with(3, 'ssl.client.auth=required\n'
                             'ssl.principal.mapping.rules=RULE:^CN=([^,]*),.*$/$1/\n'
                             'ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384\n'
                             'sasl.oauthbearer.user.prefix=oauth-')
        self.restart_with(2, 'listener.name.http.ssl.client.auth=requested\n'
                             'ssl.principal.mapping.rules=RULE:^CN=([^,]*),.*$/$1/\n'
                             'listener.name.http.ssl.principal.mapping.rules=RULE:^CN=(.*),O=Shop$/$1/')

    def certificates_log_in(self):
        def client(subject, *options, user=None, node=2):
            pair = os.path.join(self.home, 'client.pem')
            openssl('req', '-x509', '-key', self.key.path, '-subj', subject, '-out', pair, *options)
            api = self.client(node, user)
            api.context = ssl.create_default_context(cafile=self.local / 'tls/authority.pem')
            api.context.load_cert_chain(pair, self.key.path)
            return api

        signed = ('-CA', str(self.local / 'tls/authority.pem'), '-CAkey', str(self.local / 'tls/authority.key'))
        read = 'GET /subjects/orders-value/versions/1'
        client('/O=Shop/CN=Describe', *signed).check((read, {'id': 1}), ('DELETE /subjects/orders-value', DENIED))
        client('/O=Shop/CN=member', *signed).check((read, DENIED))
        client('/O=Other/CN=Describe', *signed).check((read, Error(40101, 'certificate is refused')))
        client('/O=Shop/CN=Describe').check((read, Error(40101, 'self-signed')))
        client('/O=Shop/CN=Describe', *signed, '-addext', 'extendedKeyUsage=serverAuth').check(
            (read, Error(40101, 'purpose')))
        client('/O=Shop/CN=nobody', user='Describe').check((read, {'id': 1}))
        self.client(2).check((read, Error(40101, 'log in')))
        client('/O=Shop/CN=Describe', *signed, node=3).check((read, Error(40101, 'listener.name.http.ssl.client.auth')))

    def the_registry_names_its_authority(self):
        """Java chooses among the keys of a keystore by these names."""
        authority, address = self.local / 'tls/authority.pem', f'127.0.0.1:{self.client(2).port}'
        subject = subprocess.check_output(['openssl', 'x509', '-noout', '-subject', '-in', authority],
                                          text=True).removeprefix('subject=')
        said = subprocess.run(['openssl', 's_client', '-connect', address], input='', text=True, capture_output=True,
                              timeout=120, check=False).stdout
        expect_in('the handshake', f'Acceptable client certificate CA names\n{subject}', said)

    def only_listed_cipher_suites_work(self):
        for suite, expected in (('ECDHE-ECDSA-AES256-GCM-SHA384', True), ('ECDHE-ECDSA-AES128-GCM-SHA256', False),
                                ('ECDHE-ECDSA-AES256-SHA', False)):
            api = self.client(3, 'Describe')
            api.context = ssl.create_default_context(cafile=self.local / 'tls/authority.pem')
            api.context.maximum_version = ssl.TLSVersion.TLSv1_2
            api.context.set_ciphers(suite)
            try:
                accepted = api.status('GET /subjects') == 200
            except (ssl.SSLError, ConnectionError):
                accepted = False
            expect(suite, expected, accepted)

    def a_prefix_separates_tokens_from_users(self):
        read = 'GET /subjects/orders-value/versions/1'
        self.run('acl', 'add', 'oauth-ana', 'Describe', 'topic:orders')
        await_equal('the prefixed name', 200, lambda: self.client(3, token=token(self.key, subject='ana')).status(read))
        for node, expected in ((1, {'id': 1}), (3, DENIED)):
            self.client(node, token=token(self.key, subject='tom')).check((read, expected))
        expect('the warnings of doctor', ['node 1', 'node 2'], self.servers_without_prefix())
        expect_in('the refusal', "each node's file",
                  self.refusal('config', 'set', 'cluster', 'sasl.oauthbearer.user.prefix=oauth-'))

    def servers_without_prefix(self):
        """Doctor is given only the nodes' addresses, as by a generated profile."""
        login = self.local / 'nodes-only.conf'
        login.write_text(re.sub(r'(?m)^(?!security\.|ssl\.|sasl\.).*\n', '', (self.local / 'profile').read_text()))
        login.chmod(0o600)
        report = self.run('doctor', '-b', self.profile('bootstrap'), '-X', f'@{login}', '-o', 'json')
        return sorted(each['subject'] for each in json.loads(report)['findings'] if each['check'] == 'oauth_prefix')

    def a_new_prefix_ends_the_console_sessions_of_tokens(self):
        def console(*lines):
            with (self.local / 'controller-101.properties').open('a') as file:
                print(*lines, sep='\n', file=file)
            self.restart('controller', 101)
            api = Client(self.await_port('controller-101', 'http_listening'), self.context)
            api.headers['Content-Type'] = 'application/json'
            return api

        def log_in(api, body):
            return {'Cookie': api.exchange('POST /api/v1/session', body)[0].getheader('Set-Cookie').split(';')[0]}

        def users(api):
            return [api.ask('GET /api/v1/session', None, cookie)['user'] for cookie in cookies]

        # The key for the registry is there because `millrace server` gives both roles the same settings.
        api = console('listener.name.http.sasl.enabled.mechanisms=OAUTHBEARER', 'http.ssl.enable=true',
                      'listener.name.http.ssl.client.auth=requested',
                      *(each for each in access_groups.settings(self.key) if each.startswith('sasl.oauthbearer.')))
        expect('the warnings of doctor', ['controller 101', 'node 1', 'node 2'], self.servers_without_prefix())
        bearer = {'token': token(self.key, subject='tom', seconds=3600)}
        cookies = [log_in(api, bearer), log_in(api, {'user': 'Describe', 'password': PASSWORD})]
        expect('the users without a prefix', ['tom', 'Describe'], users(api))
        api = console('sasl.oauthbearer.user.prefix=oauth-')
        cookies.append(log_in(api, bearer))
        expect('the users with a prefix', [None, 'Describe', 'oauth-tom'], users(api))

    def a_setting_requires_alter(self):
        add = 'POST /subjects/orders-value/versions'
        self.restart_with(2, 'schema.registry.require.alter=true')
        self.client(2, 'Write').check((add, ORDER, {'id': 1}), (add, record('Order', 'a?'), Error(40301, 'Alter')),
                                      ('POST /subjects/shared/versions', ORDER, DENIED))
        self.client(2, 'Alter').check((add, record('Order', 'a?'), {'version': 2}))
