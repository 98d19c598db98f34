"""`millrace acl`, `quota` and `profile` on a cluster of `dev up --secure`, and the other commands as users with few
rights. Kafka Streams runs on its preset alone, and Kafka's AclCommand sees the same ACLs."""
import collections
import json
import os
import random
import shlex
import shutil
import stat
import subprocess
import tempfile

import clients
from apps import Application, properties
from cluster import MILLRACE, NODE_SETTINGS, UP_SECONDS, await_equal, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, Failure, command, expect, expect_in

PASSWORD = ' p\\a#s=s '  # needs escapes in a properties file
DENIED = 3


class Teams:
    """Two nodes, so that the node that serves a user is not always the one that was asked to change an ACL."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix='acl-commands-', dir=BUILD)
        self.local = os.path.join(self.home, 'work', '.local')
        os.mkdir(os.path.dirname(self.local))
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith('MILLRACE_')}
        self.environment['HOME'] = self.home
        self.bootstrap = ''

    def start(self):
        settings = [*NODE_SETTINGS, 'offsets.topic.num.partitions=2', 'transaction.state.log.num.partitions=2',
                    'super.users=User:root']
        words = ' '.join(f'--set {setting}' for setting in settings)
        self.bootstrap = self.json(f'dev up --secure --tiered --nodes 2 --controllers 1 --port {cluster_port()} '
                                   f'{words}')['bootstrap']

    def stop(self):
        command([MILLRACE, 'dev', 'down', '--dir', self.local], UP_SECONDS)
        shutil.rmtree(self.home, ignore_errors=True)

    def options(self, cwd=None):
        return {'env': self.environment, 'cwd': cwd or os.path.dirname(self.local), 'text': True}

    def run(self, line, code=0, text='', cwd=None):
        """As the administrator, unless the line has --profile."""
        done = subprocess.run([MILLRACE, *shlex.split(line)], input=text, capture_output=True, check=False,
                              timeout=HANG_SECONDS, **self.options(cwd))
        if done.returncode != code:
            raise Failure(f'millrace {line}: exit code {done.returncode}, not {code}\n{done.stdout}{done.stderr}')
        return done

    def spawn(self, line):
        return subprocess.Popen([MILLRACE, *shlex.split(line)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, **self.options())

    def json(self, line, code=0):
        return json.loads(self.run(f'{line} --output json', code).stdout)

    def acls(self, words=''):
        return [' '.join(acl.values()) for acl in self.json(f'acl ls {words}')['acls']]

    def user(self, name, password=PASSWORD):
        """Creates the user and a profile of the same name."""
        self.run(f'user create {name}', text=password + '\n')
        self.run(f'profile add {name} --user {name}', text=password + '\n')
        for node in self.bootstrap.split(','):
            words = [MILLRACE, '--profile', name, '--bootstrap', node, 'topic', 'ls']
            wait_until(f'{node} to know {name}', HANG_SECONDS, lambda words=words: subprocess.run(
                words, capture_output=True, check=False, **self.options()).returncode == 0)


def one_topic(teams):
    teams.run('topic create orders payroll --partitions 2')
    teams.user('alice')
    teams.run('acl add alice producer topic:orders')
    teams.run('--profile alice produce orders', text='one\n')
    refused = teams.run('--profile alice produce payroll', 1, 'two\n').stderr
    expect_in('the error', 'TOPIC_AUTHORIZATION_FAILED (29)', refused)
    expect_in('the advice', 'millrace acl add alice Write topic:payroll\n', refused)
    expect('the records', 'one\n', teams.run('consume orders --exit').stdout)
    expect('her topics', ['orders'], [topic['name'] for topic in teams.json('--profile alice topic ls')['topics']])
    teams.run('--profile alice topic describe orders --offsets')
    status = teams.json('--profile alice status')
    expect('her status', (True, True, True, 1), tuple(status[key] for key in ('healthy', 'acls', 'partial', 'topics')))
    expect_in("the administrator's status", 'controlled by ACLs\n', teams.run('status').stdout)


def advice_suffices(teams):
    """Each command fails for a user without rights, and works after the `acl add` lines that its errors name."""
    teams.user('bob')
    teams.run('topic create shared doomed --partitions 2')
    teams.run('produce shared', text='one\n')
    teams.run('consume shared --group old --exit')
    for line in ('produce shared', 'consume shared --exit', "consume shared --exit --group 'my group*'",
                 'topic create fresh', 'topic describe shared', 'topic set shared retention.ms=-1',
                 'topic grow shared --partitions 3', 'topic trim doomed --before end --yes',
                 'topic delete doomed --yes', 'config get topic shared', 'config get node 1',
                 'config set cluster message.max.bytes=2000000', 'config get group old', 'group describe old',
                 'group lag old', 'group seek old shared --to beginning --yes', 'group delete old --yes', 'quorum',
                 'disk', 'leader prefer', 'move status', 'user ls', 'user create carl', 'acl ls',
                 'acl add carl Read topic:x', 'acl test bob Describe cluster'):
        words = [MILLRACE, '--profile', 'bob', *shlex.split(line)]
        granted = []
        while (done := subprocess.run(words, input='text\n', capture_output=True, check=False, timeout=HANG_SECONDS,
                                      **teams.options())).returncode != 0:
            expect_in(line, 'can grant it: millrace acl add bob ', done.stderr)
            grant = done.stderr.split('can grant it: millrace ')[1].splitlines()[0]
            if grant in granted:
                raise Failure(f'{line} still fails after {granted}:\n{done.stderr}')
            granted.append(grant)
            teams.run(grant)
        if not granted:
            raise Failure(f'{line} works without a right')
        teams.run('acl rm bob --yes')


def hidden_replicas(teams):
    """A node must not look empty to an operator who cannot see its topics."""
    teams.user('otto')
    teams.run('acl add otto Alter,AlterConfigs cluster')
    for line in ('node drain 2', 'node remove 2 --yes'):
        expect_in(line, "acl add otto Describe 'topic:*'", teams.run(f'--profile otto {line}', 1).stderr)
    teams.run("acl add otto Describe 'topic:*'")
    expect_in('with the right', 'node 2 is running', teams.run('--profile otto node remove 2 --yes', 1).stderr)
    teams.run('acl rm otto --yes')


def ends_with_denial(process, advice):
    try:
        process.wait(HANG_SECONDS)
        expect('exit code', 1, process.returncode)
        errors = process.stderr.read()
        expect(f'how often the advice is in {errors!r}', 1, errors.count(advice))
    finally:
        process.kill()
        process.communicate()


def revocation_ends_commands(teams):
    teams.user('dora')
    teams.run('topic create live --partitions 4')
    teams.run("acl add dora consumer topic:live 'group:dora-*'")
    teams.run('acl add dora producer topic:live')
    producer = teams.spawn('--profile dora produce live')
    consumer = teams.spawn('--profile dora consume live')
    member = teams.spawn('--profile dora consume live --group dora-1')
    try:
        producer.stdin.write('one\n')
        producer.stdin.flush()
        expect('the record', ['one\n'] * 2, [consumer.stdout.readline(), member.stdout.readline()])
        teams.run('acl add dora Read group:dora-1 --deny')
        ends_with_denial(member, 'acl add dora Read group:dora-1')
        teams.run('acl rm dora Read,Write topic:live --yes')
        producer.stdin.write('two\n')
        producer.stdin.flush()
        ends_with_denial(producer, 'acl add dora Write topic:live')
        ends_with_denial(consumer, 'acl add dora Read topic:live')
    finally:
        for process in (producer, consumer, member):
            process.kill()
            process.wait()


def verdicts(teams):
    """`acl test` agrees with what the nodes do."""
    teams.user('erin')
    teams.run('topic create logs-a logs-b logs-c near far other')
    teams.run("acl add erin Write 'topic:logs-*'")
    teams.run('acl add erin Write topic:logs-b --deny')
    teams.run("acl add '*' All topic:logs-c --deny --host 127.0.0.1")
    teams.run('acl add erin Write topic:near --host 127.0.0.1')
    teams.run('acl add erin Write topic:far --host 192.0.2.1')
    for topic, code, line in (('logs-a', 0, 'Allowed by the ACL: Allow User:erin Write on topic:logs-*'),
                              ('logs-b', DENIED, 'Denied by the ACL: Deny User:erin Write on topic:logs-b'),
                              ('logs-c', DENIED, 'Denied by the ACL: Deny User:* All on topic:logs-c from 127.0.0.1'),
                              ('near', 0, 'Allowed by the ACL: Allow User:erin Write on topic:near from 127.0.0.1'),
                              ('far', DENIED, 'Denied by default: no ACL allows it'),
                              ('other', DENIED, 'Denied by default: no ACL allows it')):
        expect(topic, line + '\n', teams.run(f'acl test erin write topic:{topic} --host 127.0.0.1', code).stdout)
        teams.run(f'--profile erin produce {topic}', 1 if code else 0, 'one\n')
    notes = teams.run('acl test erin Write topic:far', DENIED).stderr
    expect_in('without --host', 'from 192.0.2.1 it is allowed', notes)
    for host in range(2, 7):
        teams.run(f'acl add erin Write topic:far --host 192.0.2.{host}')
    expect_in('six addresses', 'further addresses', teams.run('acl test erin Write topic:far', DENIED).stderr)
    for name in ('client', 'root'):
        expect(name, 'super_users', teams.json(f'acl test {name} Alter cluster')['reason'])
    expect('what covers a topic', ['User:erin Deny Write Topic Literal logs-b *',
                                   'User:erin Allow Write Topic Prefixed logs- *'], teams.acls('topic:logs-b'))


def removal(teams):
    teams.run("acl add fred Read,Write topic:a 'topic:a*' 'topic:*'")
    teams.run('acl add fred Write topic:a --deny')
    expect('added again', 0, teams.json('acl add fred Read topic:a')['added'])
    expect('a dry run', 1, teams.json('acl add fred Read topic:b --dry-run')['added'])
    before = teams.acls('--user fred')
    expect('two users', {*before, *teams.acls('--user erin')}, set(teams.acls('--user fred --user erin')))
    unconfirmed = teams.run('acl rm fred Write topic:a', 1).stderr
    expect_in('no terminal', '  Allow User:fred Write on topic:a\nmillrace: this would remove 1 ACL', unconfirmed)
    expect('a dry run', 7, teams.json('acl rm fred --dry-run')['removed'])
    expect('nothing is removed yet', before, teams.acls('--user fred'))
    teams.run('acl rm fred Write topic:a --yes')
    expect('what is gone', {'User:fred Allow Write Topic Literal a *'}, set(before) - set(teams.acls('--user fred')))
    teams.run('acl rm fred Write topic:a --yes', 1)
    expect('the rest', 6, teams.json('acl rm fred --yes')['removed'])
    many = ' '.join(f'topic:many-{i}' for i in range(1200))
    expect('several requests', 1200, teams.json(f'acl add fred Read {many}')['added'])
    expect('several requests', 1200, teams.json('acl rm fred --yes')['removed'])
    expect('afterwards', [], [acl for acl in teams.acls() if 'fred' in acl])


def profiles(teams):
    teams.user('gina')
    path = os.path.join(teams.home, '.config', 'millrace', 'profiles', 'gina')
    expect('mode of the file', 0o600, stat.S_IMODE(os.stat(path).st_mode))
    expect_in('in the local cluster', './.local/profile takes precedence', teams.run('profile use gina').stderr)
    teams.run('acl ls')
    expect_in('elsewhere', 'acl add gina Describe cluster', teams.run('acl ls', 1, cwd=teams.home).stderr)
    for line, dropped in (('status', True), ('topic ls', True), ('acl ls --profile gina', False)):
        notes = teams.run(f'{line} --bootstrap {teams.bootstrap}', 1, cwd=teams.home).stderr
        expect(f'{line} names the unused profile', dropped, 'add --profile gina' in notes)
    listed = teams.json('profile ls')['profiles']
    expect('selected', [('gina', 'gina')], [(each['name'], each['user']) for each in listed if each['selected']])
    teams.run('profile add gina --user gina', 1, 'other\n')
    teams.run('profile rm gina')
    expect_in('removed', 'cannot find the profile gina', teams.run('--profile gina topic ls', 2).stderr)


def replaced_password(teams):
    for options, replaced in (('--mechanism SCRAM-SHA-256', False), ('--mechanism SCRAM-SHA-512', False), ('', True)):
        done = teams.run(f'user create rita -o json {options}', text='secret\n')
        expect('the result', ['rita', options.endswith('256')],
               [json.loads(done.stdout)[name] for name in ('user', 'created')])
        expect('the warning', replaced, 'password was replaced' in done.stderr)
        expect('the warning about the other mechanism', options.endswith('512'),
               'keeps its previous password for SCRAM-SHA-256' in done.stderr)
    expect_in('a change of one mechanism', 'can no longer use SCRAM-SHA-256',
              teams.run('user create rita --mechanism SCRAM-SHA-512', text='another\n').stderr)
    wait_until('the end of the other mechanism', HANG_SECONDS, lambda: [
        [each['mechanism'] for each in user['credentials']]
        for user in teams.json('user ls')['users'] if user['name'] == 'rita'] == [['SCRAM-SHA-512']])


def quotas(teams):
    teams.run('quota set user:hugo produce=10MiB/s consumer_byte_rate=500KB request=12.5%')
    teams.run("quota set 'user:*' client-id:batch mutations=2/s")
    teams.run('quota set ip:192.0.2.1 connections=20')
    teams.run('quota set user:nobody produce=1 --dry-run')
    expect('the table', ['ip:192.0.2.1 - - - - 20/s', 'user:* client-id:batch - - - 2/s -',
                         'user:hugo 10MiB/s 500KB/s 12.5% - -'],
           [' '.join(line.split()) for line in teams.run('quota ls').stdout.splitlines()[1:]])
    teams.run('quota rm user:hugo fetch')
    expect('as JSON', [{'entity': {'user': 'hugo'}, 'producer_byte_rate': 10 << 20, 'request_percentage': 12.5}],
           teams.json('quota ls user:hugo')['quotas'])
    expect_in('a key of another entity', 'INVALID_REQUEST', teams.run('quota set user:hugo connections=1', 1).stderr)
    teams.run('quota rm client-id:batch', 1)
    for entity in ('user:hugo', "client-id:batch 'user:*'", 'ip:192.0.2.1'):
        teams.run(f'quota rm {entity}')
    expect('afterwards', [], teams.json('quota ls')['quotas'])


def client_settings(teams, user):
    """For librdkafka, of a user whose password is 'secret'."""
    return {'bootstrap.servers': teams.bootstrap, 'security.protocol': 'SASL_SSL', 'sasl.username': user,
            'sasl.password': 'secret', 'sasl.mechanism': 'SCRAM-SHA-512',
            'ssl.ca.location': os.path.join(teams.local, 'tls', 'authority.pem')}


def hidden_subscription(teams):
    """One hidden topic hides all of a consumer group's subscriptions, so the sum of its commits is not its lag."""
    for user in ('rita', 'walt'):
        teams.user(user, 'secret')
    teams.run('topic create finished unread private')
    teams.run('produce unread', text='one\n')
    teams.run("acl add rita consumer 'topic:*' group:mixed")
    teams.run("acl add walt Describe topic:finished topic:unread 'group:*'")
    groups = ('mixed', 'plain-1', 'plain-2', 'plain-3')
    for group in groups:
        teams.run(f'group seek {group} finished --to end --yes')
    settings = client_settings(teams, 'rita') | {'group.id': 'mixed', 'group.protocol': 'consumer'}
    program = f'''
import os
from confluent_kafka import Consumer
consumer = Consumer({settings})
consumer.subscribe(['finished', 'unread', 'private'])
while not consumer.assignment():
    consumer.poll(0.1)
os._exit(0)  # the member stays until its session expires
'''
    command([clients.venv_python(), '-c', program], HANG_SECONDS)
    lags = {row['group']: row['lag'] for row in teams.json('--profile walt group lag')['groups']}
    expect('the lags', [None, 0, 0, 0], [lags[group] for group in groups])


def transactional(teams):
    teams.user('ivan', 'secret')
    teams.run('topic create ledger')
    teams.run('acl add ivan transactional txn:ivan-1 topic:ledger group:ivan')
    settings = client_settings(teams, 'ivan')
    program = f'''
from confluent_kafka import Consumer, Producer, TopicPartition
consumer = Consumer({settings | {'group.id': 'ivan'}})
producer = Producer({settings | {'transactional.id': 'ivan-1'}})
producer.init_transactions()
producer.begin_transaction()
producer.produce('ledger', 'entry')
producer.send_offsets_to_transaction([TopicPartition('ledger', 0, 1)], consumer.consumer_group_metadata())
producer.commit_transaction()
producer.close()
consumer.close()
'''
    teams.run('acl add ivan consumer topic:ledger group:ivan')
    command([clients.venv_python(), '-c', program], HANG_SECONDS)
    expect('the record', 'entry\n', teams.run('--profile ivan consume ledger --count 1').stdout)


def streams(teams, protocol):
    name = f'count-{protocol}'
    lines, counts = f'lines-{protocol}', f'totals-{protocol}'
    teams.user(name, 'secret')
    teams.run(f'topic create {lines} {counts} --partitions 2')
    teams.run(f'acl add {name} streams group:{name} --from {lines} --to {counts}')
    words = random.Random(7).choices(('mill', 'race', 'water', 'wheel'), k=500)
    teams.run(f'produce {lines}', text='\n'.join(words))
    settings = properties(
        os.path.join(teams.home, name), security_protocol='SASL_SSL', ssl_truststore_type='PEM',
        ssl_truststore_location=os.path.join(teams.local, 'tls', 'authority.pem'), sasl_mechanism='SCRAM-SHA-512',
        sasl_jaas_config=f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" '
        'password="secret";', repartition_purge_interval_ms=500)
    application = Application([*clients.java('apps'), 'WordCount', teams.bootstrap, name, lines, counts,
                               'exactly_once_v2', os.path.join(teams.home, 'state'), protocol, settings],
                              os.path.join(teams.home, name + '.log'))

    def counted():
        application.check()
        pairs = (line.split() for line in teams.run(f"consume {counts} --exit -f '%k %s\\n'").stdout.splitlines())
        return {word: int(count) for word, count in pairs} == collections.Counter(words)

    def purged():
        names = [topic['name'] for topic in teams.json('topic ls')['topics']]
        topic = next(topic for topic in names if topic.startswith(name) and topic.endswith('-repartition'))
        partitions = teams.json(f'topic describe {topic} --offsets')['topics'][0]['partitions']
        return any(partition['start_offset'] > 0 for partition in partitions)

    try:
        wait_until('all words to be counted', HANG_SECONDS, counted)
        wait_until('the repartition topic to be purged', HANG_SECONDS, purged)
        application.end()
    finally:
        application.kill()


def kafka_tool(teams):
    tool = [*clients.java('tools'), 'org.apache.kafka.tools.AclCommand', '--bootstrap-server', teams.bootstrap,
            '--command-config', os.path.join(teams.local, 'client.properties')]
    rule = ['--allow-principal', 'User:judy', '--consumer', '--topic', 'judy-', '--group', 'judy-',
            '--resource-pattern-type', 'prefixed']
    command([*tool, '--add', *rule], HANG_SECONDS)
    expect('what AclCommand added', ['User:judy Allow Read Topic Prefixed judy- *',
                                     'User:judy Allow Describe Topic Prefixed judy- *',
                                     'User:judy Allow Read Group Prefixed judy- *'],
           [acl for acl in teams.acls() if 'judy' in acl])
    teams.run('acl add judy Write txn:judy --deny --host 192.0.2.1')
    listed = command([*tool, '--list', '--principal', 'User:judy'], HANG_SECONDS)
    expect_in('the list', 'resourceType=TRANSACTIONAL_ID, name=judy, patternType=LITERAL', listed)
    expect_in('the list', '(principal=User:judy, host=192.0.2.1, operation=WRITE, permissionType=DENY)', listed)
    command([*tool, '--remove', '--force', *rule], HANG_SECONDS)
    expect('what AclCommand left', ['User:judy Deny Write TransactionalId Literal judy 192.0.2.1'],
           [acl for acl in teams.acls() if 'judy' in acl])


def tiering_by_rights(teams):
    def her_figures():
        topic = teams.json('--profile tina topic describe archive')['topics'][0]
        figures = topic['partitions'][0].get('tiering', {})
        return [figures.get('remote_bytes'), figures.get('remote_end_offset')]

    def her_deleted_sizes():
        return [topic['bytes'] for topic in teams.json('--profile tina topic ls --deleted')['deleted_topics']
                if topic['name'] == 'bygone']

    def her_probes():
        output = subprocess.run([MILLRACE, '--profile', 'tina', 'doctor', '-o', 'json'], capture_output=True,
                                check=False, **teams.options()).stdout
        return [(each['severity'], 'only with Alter' in each['message'])
                for each in json.loads(output)['findings'] if each['check'] == 'store']

    teams.run('topic create archive --config remote.storage.enable=true')
    teams.run('produce archive', text='one\n')
    teams.user('tina')
    teams.run('acl add tina Describe topic:archive')
    wait_until('offsets without sizes', HANG_SECONDS, lambda: her_figures() == [None, 1])
    teams.run('topic create bygone --config remote.storage.enable=true')
    teams.run('acl add tina Describe topic:bygone')
    teams.run('topic delete bygone --yes')
    await_equal('sizes of deleted topics', [None], her_deleted_sizes)
    teams.run('acl add tina Describe cluster')
    wait_until('sizes', HANG_SECONDS, lambda: her_figures()[0])
    await_equal('sizes of deleted topics', [0], her_deleted_sizes)
    await_equal('denied probes of two nodes and the controller', [('unchecked', True)] * 3, her_probes)


def files(teams):
    saved = teams.run('acl export').stdout
    many = [{'principal': 'User:bulk', 'permission': 'Allow', 'operation': 'Read', 'resource_type': 'Group',
             'pattern_type': 'Literal', 'name': f'g{number}', 'host': '*'} for number in range(600)]
    many[0]['name'] = {'base64': '/w=='}
    many[1]['host'] = 'localhost'
    text = json.dumps({'acls': many})
    expect_in('a mistake', 'ACL 600: "name" is missing',
              teams.run('acl import -', 1, text.replace('"name": "g599", ', '')).stderr)
    expect_in('a folder', 'Is a directory', teams.run('acl import .', 1).stderr)
    expect_in('an empty file', 'invalid JSON', teams.run('acl import - --replace --yes', 1).stderr)
    expect_in('the preview', 'from localhost (warning: ', teams.run('acl import - --dry-run', text=text).stderr)
    expect('the ACLs so far', saved, teams.run('acl export').stdout)
    expect_in('the import', '600 ACLs added, 0 removed, 0 existed', teams.run('acl import -', text=text).stderr)
    stored = json.loads(teams.run('acl export').stdout)['acls']
    expect('lost ACLs', [], [acl for acl in many if acl not in stored])
    expect_in('again', '0 ACLs added, 0 removed, 600 existed', teams.run('acl import -', text=text).stderr)
    expect_in('a removal without consent', '--yes', teams.run('acl import - --replace', 1, saved).stderr)
    result = json.loads(teams.run('acl import - --replace --yes -o json', text=saved).stdout)
    expect('the changes', (0, 600), (len(result['added']), len(result['removed'])))
    expect('the ACLs in the end', saved, teams.run('acl export').stdout)


def run(suite):
    teams = Teams()
    try:
        teams.start()
        suite.test('a user may write one topic and not another', one_topic, teams)
        suite.test('the advice for a denial grants what the command needs', advice_suffices, teams)
        suite.test('node drain and node remove need to see all topics', hidden_replicas, teams)
        suite.test('a revocation ends produce and consume', revocation_ends_commands, teams)
        suite.test('acl test names the deciding rule', verdicts, teams)
        suite.test('acl rm removes what it shows', removal, teams)
        suite.test('acl export and acl import', files, teams)
        suite.test('named profiles', profiles, teams)
        suite.test('user create says when it replaces a password', replaced_password, teams)
        suite.test('quota set, ls and rm', quotas, teams)
        suite.test('a hidden topic makes the lag of its group unknown', hidden_subscription, teams)
        suite.test('sizes and probes of tiered storage need rights on the cluster', tiering_by_rights, teams)
        suite.test('a transaction on the transactional preset', transactional, teams)
        for protocol in ('classic', 'streams'):
            suite.test(f'Kafka Streams on its preset, exactly once, {protocol} protocol', streams, teams, protocol)
        suite.test("Kafka's AclCommand adds, lists and removes", kafka_tool, teams)
    finally:
        teams.stop()
