"""`millrace schema`, the ways to turn the registry on, and decoding with the rights on a topic alone."""
import contextlib
import functools
import http.server
import json
import pathlib
import signal
import socket
import subprocess
import threading
import urllib.parse

import ports
from api_client import Api
from cluster import MILLRACE, await_equal, wait_until
from suite import HANG_SECONDS, ServerProcess, expect, expect_in
from upgrade import LoadedCluster

REGISTRY_OFFSET = 8081 - 9092
REFUSED = 3
MONEY = {'type': 'record', 'name': 'Money', 'fields': [{'name': 'cents', 'type': 'long'}]}
TIME = {'type': 'long', 'logicalType': 'timestamp-millis'}


def order(**fields):
    return {'type': 'record', 'name': 'Order', 'fields': [{'name': name, 'type': fields[name]} for name in fields]}


def get(url, path):
    return json.loads(Api(urllib.parse.urlsplit(url).port).raw('GET', path)[2])


def version(subject, number, schema_id, schema, **more):
    return {'subject': subject, 'version': number, 'id': schema_id, 'schema': json.dumps(schema), **more}


@contextlib.contextmanager
def old_registry(versions, configs=None, on_listing=None, alias_status=200):
    """The URL of a stand-in that has the routes that an import reads. It does not mark deleted versions."""
    def find(path, deleted):
        shown = [each for each in versions if deleted or not each.get('deleted')]
        if path[0] == 'config':
            return (configs or {}).get(path[1]) if path[1:] else {'compatibilityLevel': 'FORWARD'}
        if path == ['schemas']:
            return [{**each, 'aliases': [name for name, config in (configs or {}).items()
                                         if config.get('alias') == each['subject']]} for each in shown]
        if path == ['subjects']:
            if on_listing:
                on_listing()
            return sorted({each['subject'] for each in shown})
        own = {each['version']: {**each, 'deleted': None} for each in shown if [each['subject']] == path[1:2]}
        return own.get(int(path[3])) if path[3:] else list(own) or None

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path, _, query = self.path[1:].partition('?')
            found = find([urllib.parse.unquote(part) for part in path.split('/')], 'deleted=true' in query)
            self.send_response(404 if found is None else alias_status if path == 'schemas' else 200)
            self.end_headers()
            self.wfile.write(json.dumps(found).encode())

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f'http://127.0.0.1:{server.server_port}'
        finally:
            server.shutdown()


class Local(LoadedCluster):
    def __init__(self):
        super().__init__()
        offsets = (*ports.MEMBER_OFFSETS, REGISTRY_OFFSET, REGISTRY_OFFSET + 1)
        self.port = ports.reserve(ports.CLUSTER_PORTS, [member * ports.MEMBER_STEP + offset
                                                        for member in range(3) for offset in offsets])
        self.started = {}

    def begin(self, *options):
        self.is_up = True
        self.started = self.json('dev', 'up', '--controllers=1', f'--port={self.port}', '--set=num.loops=1',
                                 '--set=offsets.topic.num.partitions=1', '--set=group.initial.rebalance.delay.ms=0',
                                 *options)

    def json(self, *words):
        return json.loads(self.run(*words, '--output=json'))

    def says(self, code, text, *words, given=''):
        done = subprocess.run([MILLRACE, *words], capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              cwd=self.home, env=self.environment, input=given)
        expect(f'the exit code of {words}, which printed {done.stderr}', code, done.returncode)
        expect_in(f'the output of {words}', text, done.stdout + done.stderr)
        return done

    @contextlib.contextmanager
    def running(self, *words, **environment):
        start = ServerProcess if words[0] == 'server' else functools.partial(subprocess.Popen, stderr=subprocess.STDOUT)
        with start([MILLRACE, *words], cwd=self.home, env=self.environment | environment, text=True,
                   stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.terminate()
                process.communicate(timeout=HANG_SECONDS)

    def file(self, name, contents):
        pathlib.Path(self.home, name).write_text(contents if isinstance(contents, str) else json.dumps(contents))
        return name

    def subjects(self, *options):
        return [row['subject'] for row in self.json('schema', 'ls', *options)['subjects']]

    def store(self, value, tombstone=False):
        """Writes a version as another registry would."""
        key = {'keytype': 'SCHEMA', 'subject': value['subject'], 'version': value['version'], 'magic': 1}
        self.run('produce', '_schemas', '--json',
                 input=json.dumps({'key': json.dumps(key), 'value': None if tombstone else json.dumps(value)}))

    def turn_off_at_first_node(self):
        path = pathlib.Path(self.home, '.local', 'node-1.properties')
        path.write_text(path.read_text().replace('schema.registry.listener', '#'))
        self.restart('node', 1)


class Plain(Local):
    def the_registry_is_added_to_a_running_cluster(self):
        self.begin('--nodes=2')
        expect('the URL without the option', None, self.started.get('registry'))
        self.says(1, 'dev up --registry', 'schema', 'check', 'a', self.file('order.avsc', order(at=TIME)))
        first = self.port + REGISTRY_OFFSET
        with socket.create_server(('127.0.0.1', first + 1000)):
            self.says(0, f'Registry     http://127.0.0.1:{first}', 'dev', 'up', '--registry')
        self.run('dev', 'add', 'node')
        self.restart('node', 2)
        members = self.json('dev', 'status')['members']
        urls = [f'http://127.0.0.1:{first + offset}' for offset in (0, 1001, 2000)]
        expect('the URLs', [None, *urls], [member.get('registry') for member in members])
        expect('the subjects', [[]] * 3, [get(url, '/subjects') for url in urls])
        self.started = self.json('dev', 'up', '--registry')
        expect('the processes after a repetition', members, self.json('dev', 'status')['members'])
        self.says(1, 'no such topic', 'schema', 'adopt', '--level=FULL')
        self.says(0, urls[2], 'dev', 'status')

    def an_id_that_a_context_shares_is_still_reported(self):
        self.run('topic', 'create', '_schemas', 'eu', '-p1', '-r3')
        self.store(version('old-value', 1, 7, MONEY))
        self.store(version(':.eu:old-value', 1, 7, 'string'))
        self.run('produce', 'eu', '--schema-id=7', input='{"cents": 1}')
        # A node answers for an id that it knows without first reading what another registry has just written.
        wait_until('the warning', HANG_SECONDS,
                   lambda: 'ambiguous' in self.says(0, 'cents', 'consume', 'eu', '--decode', '--exit').stderr)

    def doctor_names_a_subject_whose_positions_an_earlier_release_has_changed(self):
        folded = version('events-value', 1, 5, None, schemaType='PROTOBUF') | {
            'schema': 'syntax = "proto3"; message Event { map<string, string> labels = 1; message Created {} }'}
        self.store(folded)
        expect('the findings of an adopted schema', False, 'events-value' in self.run('doctor'))
        counter = {'key': '{"keytype":"NOOP", "magic":0}', 'value': '{"id":7}'}
        self.run('produce', '_schemas', '--json', input=json.dumps(counter))
        self.says(0, 'subject events-value, the message Event.Created follows a map', 'doctor')
        self.store(folded, tombstone=True)
        self.run('produce', '_schemas', '--json', input=json.dumps(counter | {'value': None}))

    def adopt_waits_until_it_is_safe(self):
        self.says(1, 'contexts', 'schema', 'adopt', '--level=FULL')
        self.store(version(':.eu:old-value', 1, 7, 'string'), tombstone=True)
        self.says(1, '--level', 'schema', 'adopt')
        self.says(1, 'Invalid compatibility level', 'schema', 'adopt', '--level=SIDEWAYS')
        with self.running('consume', 'eu', '--group=schema-registry', '--from=beginning') as member:
            member.stdout.readline()
            self.says(1, 'still runs', 'schema', 'adopt', '--level=FULL', '--group=mistyped')
            self.store(version('broken', 3, 6, order(total='Gone')))
            trial = self.says(0, 'version 3 of broken (id 6) cannot be served in full', 'schema', 'adopt', '--dry-run',
                              '--output=json')
            expect('the problems', [6], [each['id'] for each in json.loads(trial.stdout)['problems']])
        self.says(1, 'read-only', 'schema', 'add', 'orders-value', 'order.avsc')
        expect('adopted', True, self.json('schema', 'adopt', '--level=FULL')['adopted'])
        expect('the level', 'FULL\n', self.run('schema', 'level'))
        self.says(1, '_schemas', 'produce', '_schemas', '-K:', given='a:b')
        self.run('schema', 'release')
        self.store(version('old-key', 1, 8, 'string'))
        expect('adopted again', [True, False], [self.json('schema', 'adopt')['adopted'] for _ in range(2)])
        expect('the default', 'BACKWARD\n', self.run('schema', 'level', '--unset'))

    def check_gives_a_verdict_and_stores_nothing(self):
        check, add = (('schema', verb, 'orders-value') for verb in ('check', 'add'))
        self.says(0, 'would be the first', *check, 'order.avsc')
        expect('added', [True, False], [self.json(*add, 'order.avsc')['added'] for _ in range(2)])
        self.says(0, 'warning: ', *check, self.file('a.json', order(at=TIME | {'logicalType': 'timestamp-micros'})))
        self.says(0, 'did you mean orders-value', 'schema', 'check', 'orders', 'order.avsc')
        self.says(0, 'has no versions yet', 'schema', 'level', 'order-value', '--set=FULL')
        self.run('schema', 'level', 'order-value', '--unset')
        self.says(2, 'body of an HTTP request', *add, self.file('a.json', {'schema': '"int"'}))
        nullable = order(at=TIME, note='string')
        nullable['fields'][1]['default'] = None
        self.says(REFUSED, 'a union with null', *check, self.file('a.avsc', nullable))
        self.file('wider.avsc', order(at='string', city='string'))
        for command in (check, add):
            done = self.says(REFUSED, 'version 1 of orders-value, whose level is BACKWARD', *command, 'wider.avsc',
                             '--output=json')
            reasons = json.loads(done.stdout)['reasons']
            expect(f'{reasons}', (2, True, False), (len(reasons), 'city' in reasons[1], 'errorType' in done.stderr))
        self.says(REFUSED, 'line 2, column 3', *check, self.file('bad.avsc', '{\n  type'))
        self.says(REFUSED, 'Empty schema', *check, self.file('bad.avsc', ''))
        self.says(REFUSED, '1 MiB', *check, self.file('bad.avsc', ' ' * (2 << 20)))
        self.says(1, 'No such file', *check, 'missing.avsc')
        self.says(2, '--type', *check, '-', given='"int"')
        expect('the versions', [1], self.json('schema', 'show', 'orders-value')['versions'])
        self.says(2, 'empty', 'schema', 'level', '', '--set=none')
        self.run('schema', 'level', 'orders-value', '--set=none')
        self.says(0, 'now version 2', *add, 'wider.avsc')
        expect('inherited', True, self.json('schema', 'level', 'orders-value', '--unset')['inherited'])
        shown = self.file('shown.avsc', self.run('schema', 'show', 'orders-value', '1'))
        self.says(0, 'already version 1', *check, shown)

    def references_are_given_or_follow_from_imports(self):
        bill = self.file('bill.proto', 'syntax = "proto3"; import "shop/money.proto"; message Bill { Money m = 1; }')
        self.says(REFUSED, '"shop/money.proto" is not among', 'schema', 'add', 'bills-value', bill)
        self.says(REFUSED, 'register the imported file', 'schema', 'check', 'bills-value', bill)
        self.run('schema', 'check', 'a-value', self.file('a.proto', 'import "rules.proto"; option (rules.level) = 1;'))
        self.run('schema', 'add', 'shop/money.proto', self.file('m.proto', 'syntax = "proto3"; message Money {}'))
        added = self.json('schema', 'add', 'bills-value', bill)
        self.says(0, 'shop/money.proto=shop/money.proto:1', 'schema', 'show', f'--id={added["id"]}')
        paid = ('schema', 'add', 'paid ?&%-value', self.file('paid.avsc', order(total='Money')))
        self.says(2, 'NAME=SUBJECT', *paid, '--reference=Money')
        self.run(*paid, '--reference=Money=old-value:1')
        expect('by prefix', ['paid ?&%-value'], self.subjects('paid ?&'))
        self.run('schema', 'add', 'json-value', self.file('a.json', {'type': 'object'}))
        self.says(0, 'JSON', 'schema', 'ls', 'json')
        self.says(1, '16 KiB', 'schema', 'show', 'x' * 40000)

    def rm_asks_and_deletes_softly_or_permanently(self):
        self.says(1, '--yes', 'schema', 'rm', 'orders-value')
        self.says(1, 'not a valid version', 'schema', 'rm', 'orders-value', '', '--yes')
        self.says(1, 'references', 'schema', 'rm', 'shop/money.proto', '--yes')
        expect('the version', 2, self.json('schema', 'rm', 'orders-value', 'latest', '--yes')['version'])
        expect('deleted', True, self.json('schema', 'show', 'orders-value', '2', '--deleted')['deleted'])
        self.run('schema', 'rm', 'json-value', '--yes')
        expect('the lists', ([], ['json-value']), (self.subjects('json'), self.subjects('json', '--deleted')))
        for subject in ('json-value', 'old-key'):
            self.run('schema', 'rm', subject, '--yes', '--permanent')
            self.says(1, 'not found', 'schema', 'rm', subject, '--yes', '--permanent')

    def import_copies_everything_and_can_be_repeated(self):
        uses = {'references': [{'name': 'Money', 'subject': 'z/money', 'version': 4}]}
        rules = {'domainRules': [{'name': 'r', 'kind': 'CONDITION', 'mode': 'WRITE', 'type': 'CEL', 'expr': 'true'}]}
        versions = [version('a-value', 2, 501, order(total='Money'), deleted=True, **uses),
                    version('a-value', 5, 502, 'int', metadata={'properties': {'b': '1', 'a': '2'}}, ruleSet=rules),
                    version('z/money', 4, 503, MONEY, deleted=True),
                    version('dangling', 1, 505, order(total='Gone'), deleted=True,
                            references=[{'name': 'Gone', 'subject': 'gone', 'version': 1}]),
                    version('b-value', 1, 507, 'bytes'), version('unparsed', 1, 506, 'edition', schemaType='PROTOBUF'),
                    version('taken', 1, 7, 'long')]
        self.run('schema', 'mode', 'a-value', '--set=READONLY')
        configs = {'a-value': {'compatibilityLevel': 'NONE', 'validateFields': True}, 'b-value': {'alias': 'a-value'},
                   'c-value': {'alias': 'taken'}}
        with old_registry(versions, configs) as url:
            self.says(1, 'cannot import version 1 of taken', 'schema', 'import', url)
            expect('the modes', 'READWRITE\nREADONLY\n',
                   self.run('schema', 'mode') + self.run('schema', 'mode', 'a-value'))
            versions[-1]['id'] = 504
            expect('copied', [1, 0], [self.json('schema', 'import', url)['copied'] for _ in range(2)])
            self.says(0, 'the setting validateFields of a-value', 'schema', 'import', url)
            self.says(1, 'check the URL', 'schema', 'import', f'{url}/wrong')
        for each in versions:
            path = f'/subjects/{urllib.parse.quote(each["subject"], safe="")}/versions/{each["version"]}?deleted=true'
            here = get(self.started['registry'], f'{path}&direct=true')
            expect('the copy', {'schemaType': 'AVRO'} | each, {name: here[name] for name in here if name != 'guid'})
        expect('the alias', 502, get(self.started['registry'], '/subjects/b-value/versions/latest')['id'])
        expect('the aliases, for another import', [['b-value'], ['c-value']], [
            row['aliases'] for row in get(self.started['registry'], '/schemas?aliases=true') if 'aliases' in row])
        expect('ids are skipped', True, self.json('schema', 'add', 'next', self.file('a.avsc', '"float"'))['id'] > 1e5)
        expect('the levels', 'FORWARD\nNONE\n', self.run('schema', 'level') + self.run('schema', 'level', 'a-value'))

    def import_refuses_conflicts_and_notices_changes(self):
        for bad, text in ((version('taken', 1, 504, 'int'), 'another id or schema'),
                          (version(':.eu:a', 1, 600, 'int'), 'context')):
            with old_registry([version('new', 1, 601, 'int'), bad]) as url:
                self.says(1, text, 'schema', 'import', url)
        with old_registry([version('new', 1, 601, 'int')], alias_status=503) as url:
            self.says(1, 'cannot read the aliases', 'schema', 'import', url)
        expect('the subjects', [], self.subjects('new'))
        with old_registry([version('taken', 1, 504, 'long')], alias_status=400) as url:
            self.says(0, 'does not list its aliases', 'schema', 'import', url)
        busy = [version('busy', 1, 700, 'int')]
        with old_registry(busy, on_listing=lambda: busy.append(version('busy', len(busy) + 1, 700, 'int'))) as url:
            self.says(1, 'version 3 of busy is missing', 'schema', 'import', url)

    def an_interrupted_import_restores_the_mode(self):
        signalled = threading.Event()
        # The second listing waits, so the import cannot end before the signal.
        waits = iter((0, HANG_SECONDS))
        versions = [version('many', number, 800 + number, order(**{f'f{number}': 'int'})) for number in range(1, 30)]
        with (old_registry(versions, on_listing=lambda: signalled.wait(next(waits))) as url,
              self.running('schema', 'import', url) as process):
            expect_in('the first line', 'copying', process.stdout.readline())
            process.send_signal(signal.SIGTERM)
            signalled.set()
            expect('the exit code', 130, process.wait(HANG_SECONDS))
        expect('the mode', 'READWRITE\n', self.run('schema', 'mode'))

    def a_mirror_is_adopted_only_after_its_promotion(self):
        copy = Local()
        try:
            copy.begin('--nodes=1', '--registry')
            copy.file('.local/links/old.properties', f'bootstrap.servers={self.started["bootstrap"]}\n')
            copy.run('mirror', 'add', 'old', '_schemas', '--replicas=1')
            await_equal('the mirrored subjects', self.subjects(), copy.subjects)
            copy.says(1, 'is a mirror', 'schema', 'adopt')
            copy.says(0, 'version 3 of broken', 'schema', 'adopt', '--dry-run')
            copy.run('mirror', 'promote', 'old', '--yes')
            copy.run('schema', 'adopt')
            expect('what differs', 0, copy.json('schema', 'import', self.started['registry'])['copied'])
            copy.run('schema', 'add', 'later', copy.file('a.avsc', '"bytes"'))
        finally:
            copy.stop()

    def commands_pass_nodes_that_are_off_or_down(self):
        self.turn_off_at_first_node()
        self.run('dev', 'kill', 'node', '2')
        self.says(0, 'now version 1', 'schema', 'add', 'last', 'order.avsc', f'--bootstrap=127.0.0.1:{self.port}')


def rights_on_a_topic_suffice(cluster):
    cluster.begin('--nodes=2', '--secure', '--registry')
    cluster.run('topic', 'create', 'orders', '-p1')
    for subject, schema in (('orders-value', MONEY), ('secret-value', order())):
        cluster.run('schema', 'add', subject, cluster.file('a.avsc', schema))
    cluster.run('user', 'create', 'ana', input='her-password\n')
    cluster.run('acl', 'add', 'ana', 'Read,Write', 'topic:orders')
    ana = ('-Xsasl.mechanism=SCRAM-SHA-512', '-Xsasl.username=ana', '-Xsasl.password=her-password')
    console = Api(urllib.parse.urlsplit(cluster.started['console']).port, 'ana', 'her-password')
    cluster.run('produce', 'orders', '--encode', *ana, input='{"cents": 5}')
    expect_in('the URL', 'https://', cluster.started['registry'])
    cluster.says(0, '"cents":5', 'consume', 'orders', '--exit', '--registry', cluster.started['registry'],
                 '-Xbasic.auth.user.info=ana:her-password',
                 '-Xschema.registry.ssl.ca.location=.local/tls/authority.pem')
    cluster.turn_off_at_first_node()
    console.must('POST', '/topics/orders/messages',
                 {'value': '{"cents": 6}', 'value_schema': {'subject': 'orders-value'}})
    expect('the records', '{"cents":5}\n{"cents":6}\n', cluster.run('consume', 'orders', '--decode', '--exit', *ana))
    expect('decoded in the console', 2, len(console.read_all('orders', decode='true', where='cents > 4')))
    expect('her subjects', [['orders-value']] * 2, [cluster.subjects(*ana), console.column('/subjects', 'subject')])
    for path in ('/subject', '/subject/version'):
        console.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'GET', path, name='secret-value')
    cluster.says(1, 'Describe on topic:secret', 'schema', 'check', 'secret-value', 'a.avsc', *ana)
    foreign = ('produce', 'orders', '--subject=secret-value', *ana)
    cluster.says(1, 'Describe on topic:secret', *foreign, given='{}')
    cluster.run('acl', 'add', 'ana', 'Read', 'topic:_schemas')
    cluster.run(*foreign, input='{}')


def a_temporary_cluster_and_a_server_have_a_registry(cluster):
    with cluster.running('dev', 'run', '--registry', '--output=json') as process:
        expect('the subjects', [], get(json.loads(process.stdout.readline())['registry'], '/subjects'))
    url = f'http://127.0.0.1:{ports.free_port()}'
    listeners = f'PLAINTEXT://127.0.0.1:{cluster.port},CONTROLLER://127.0.0.1:{cluster.port + 1}'

    def serves():
        with contextlib.suppress(ConnectionError):
            return get(url, '/subjects') == []
        return False

    with cluster.running('server', '--set=log.dirs=data', '--set=http.port=0', f'--set=listeners={listeners}',
                         KAFKA_SCHEMA_REGISTRY_LISTENER=url):
        wait_until('the registry', HANG_SECONDS, serves)


def run(suite):
    plain = [step for name, step in vars(Plain).items() if not name.startswith('_')]
    for kind, steps in ((Plain, plain), (Local, [rights_on_a_topic_suffice]),
                        (Local, [a_temporary_cluster_and_a_server_have_a_registry])):
        cluster = kind()
        try:
            for step in steps:
                if not suite.test(step.__name__.replace('_', ' '), lambda step=step, on=cluster: step(on)):
                    break
        finally:
            cluster.stop()
