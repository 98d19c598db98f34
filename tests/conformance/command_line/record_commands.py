"""`millrace consume` and `produce` with schemas, searches, uncommitted records and exports. The records are written
byte by byte here, so that the command's encoder is not checked against its own decoder only."""
import base64
import csv
import functools
import http.server
import io
import json
import os
import pathlib
import signal
import struct
import subprocess
import tempfile
import threading
import zlib

import batch
import daily_commands
from cluster import MILLRACE, await_equal, wait_until
from guarded_cluster import MEMBER_PASSWORD, NODE, GuardedCluster
from suite import BUILD, HANG_SECONDS, expect, expect_in

ORDER = json.dumps({'type': 'record', 'name': 'Order', 'fields': [
    {'name': 'city', 'type': 'string'}, {'name': 'total', 'type': 'long'}]})
MONEY = 'syntax = "proto3"; package shop; message Money { int32 cents = 1; }'
PAYMENT = ('syntax = "proto3"; package shop; import "money.proto"; message First {} '
           'message Payment { string payer = 1; Money amount = 2; }')
SCHEMAS = [
    {'subject': 'orders-value', 'version': 1, 'id': 1, 'schema': ORDER},
    {'subject': 'money', 'version': 1, 'id': 2, 'schema': MONEY, 'schemaType': 'PROTOBUF'},
    {'subject': 'payments-value', 'version': 1, 'id': 3, 'schema': PAYMENT, 'schemaType': 'PROTOBUF',
     'references': [{'name': 'money.proto', 'subject': 'money', 'version': 1}]},
    {'subject': 'names', 'version': 1, 'id': 4, 'schema': '"string"', 'guid': '00010203-0405-0607-0809-0a0b0c0d0e0f'},
]
PAYMENT_BYTES = b'\x0a\x03ann\x12\x02\x08\x07'
PAYMENT_JSON = {'payer': 'ann', 'amount': {'cents': 7}}
TRANSACTIONAL = 0x10


def framed(schema_id, payload):
    return struct.pack('>bi', 0, schema_id) + payload


def avro_string(text):
    return batch.zigzag(len(text.encode())) + text.encode()


def order(city, total):
    return framed(1, avro_string(city) + batch.zigzag(total))


def binary(data):
    return {'base64': base64.b64encode(data).decode()}


def lines(rows):
    return ''.join(json.dumps(row) + '\n' for row in rows)


class Registry(http.server.BaseHTTPRequestHandler):
    """Knows one schema, which the topic _schemas lacks, and demands a password."""

    def do_GET(self):
        known = self.path.split('?')[0] in ('/schemas/ids/77', '/subjects/remote-value/versions/latest')
        allowed = self.headers.get('Authorization') == 'Basic ' + base64.b64encode(b'reader:hidden-7').decode()
        body = json.dumps({'id': 77, 'schema': ORDER} if known and allowed else {'message': 'no'}).encode()
        self.send_response((200 if known else 404) if allowed else 401)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Records:
    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.cluster = GuardedCluster(folder, 1)

    def words(self, *words, user='member', password=MEMBER_PASSWORD):
        return [MILLRACE, '-b', f'127.0.0.1:{self.cluster.port(NODE)}', '-X', 'security.protocol=SASL_PLAINTEXT',
                '-X', 'sasl.mechanism=SCRAM-SHA-512', '-X', 'sasl.username=' + user, '-X', 'sasl.password=' + password,
                *words]

    def call(self, *words, text='', code=0, **login):
        done = subprocess.run(self.words(*words, **login), input=text, capture_output=True, encoding='utf-8',
                              timeout=HANG_SECONDS, check=False, cwd=self.folder)
        expect(f'exit code of {words}: {done.stderr}', code, done.returncode)
        return done

    def read(self, topic, *words, **login):
        """The printed lines as JSON, and the standard error."""
        done = self.call('consume', topic, '--exit', *words, **login)
        return [json.loads(line) for line in done.stdout.splitlines()], done.stderr

    def stored(self, topic):
        return [(row['key'], row['payload'], row.get('headers')) for row in self.read(topic, '--json')[0]]

    def topic(self, name, *rows, partitions=1, settings=()):
        self.call('topic', 'create', name, '-p', str(partitions), '-r', '1', '--config', 'retention.ms=-1', *settings)
        self.call('produce', name, '--json', text=lines(rows))

    def register(self, *schemas):
        self.call('produce', '_schemas', '--json', text=lines(
            {'key': {'keytype': 'SCHEMA', 'subject': row['subject'], 'version': row['version'], 'magic': 1},
             'value': {**row, 'deleted': False}} for row in schemas))

    def follow(self, name, *words):
        """Starts a command whose output and errors go to the returned file."""
        path = self.folder / name
        with path.open('w') as file:
            return subprocess.Popen(self.words(*words), stdout=file, stderr=file), path

    def without_a_registry(self):
        self.topic('orders', {'key': binary(struct.pack('>q', 42)), 'value': binary(order('Zürich', 2 ** 53 + 1))},
                   {'value': binary(order('Bern', 5))}, {'value': None, 'key': 'gone'})
        rows, errors = self.read('orders', '--decode', '--json')
        expect('key', 42, rows[0]['key_decoded'])
        expect('schema id', 1, rows[0]['value_schema_id'])
        expect_in('reason', 'there is no topic _schemas', rows[0]['value_error'])
        expect_in('hint', 'does not keep its schemas in this cluster', errors)
        expect('warnings for one reason', 1, errors.count('there is no topic _schemas'))
        expect_in('error', 'there is no topic _schemas', self.call('produce', 'orders', '--encode', code=1).stderr)
        self.call('topic', 'create', '_schemas', '-p', '1', '-r', '1', '--config', 'cleanup.policy=compact')
        self.register(*SCHEMAS)

    def decoding(self):
        expected = [{'city': 'Zürich', 'total': 2 ** 53 + 1}, {'city': 'Bern', 'total': 5}]
        expect('values', expected, self.read('orders', '--decode', '-c', '2')[0])
        expect('in a group', expected, self.read('orders', '--decode', '-c', '2', '--group', 'readers')[0])
        self.call('queue', 'create', 'jobs')
        self.call('produce', 'jobs', '--schema-id', '1', text=lines(expected[:1]))
        expect('in a queue', expected[:1], self.read('jobs', '--decode', '--queue', '-c', '1')[0])
        expect_in('error', 'cannot be used with --queue',
                  self.call('consume', 'jobs', '--queue', '--where', 'total = 1', code=2).stderr)

    def encoding(self):
        self.topic('payments')
        self.call('produce', 'payments', '--encode', '--message', 'Payment', '--key-subject', 'names@1', '-K', '|',
                  text='"ann"|' + json.dumps(PAYMENT_JSON))
        row = self.read('payments', '--json')[0][0]
        expect('key', framed(4, avro_string('ann')), row['key'].encode())
        expect('value', framed(3, b'\x02\x02' + PAYMENT_BYTES), row['payload'].encode())
        self.topic('partly')
        errors = self.call('produce', 'partly', '--subject', 'orders-value', code=1,
                           text='{"city": "Chur", "total": 1}\n{"city": 7, "total": 1}\nno JSON\n').stderr
        expect_in('error', 'line 2: cannot encode the value', errors)
        expect_in('summary', '2 failed', errors)
        self.call('produce', 'partly', '--json', '--schema-id', '1',
                  text=lines([{'value': '{"city": "Zug", "total": 2}'}, {'key': 'gone', 'value': None}]))
        expect('values', [order('Chur', 1).decode(), order('Zug', 2).decode(), None],
               [value for _, value, _ in self.stored('partly')])
        expect_in('error', 'missing', self.call('produce', 'partly', '--subject', 'missing', code=1).stderr)
        self.call('produce', 'partly', '--message', 'Payment', code=2)

    def mistakes_in_encoding(self):
        def errors(*words, text='', code=1):
            return self.call('produce', 'strict', *words, text=text, code=code).stderr

        self.topic('strict')
        expect_in('hint', 'register the schema first', errors('--encode'))
        self.register({'subject': 'strict-value', 'version': 1, 'id': 11, 'schema': '"int"'})
        expect('warns', False, 'warning' in errors('--encode', '-k', 'ann', text='1', code=0))
        self.register({'subject': 'strict-key', 'version': 1, 'id': 12, 'schema': '"string"'})
        expect_in('hint', '--key-subject strict-key', errors('--encode', '-k', 'ann', text='1'))
        errors('--encode', '-k', 'ann', '--plain-keys', text='1', code=0)
        expect_in('hint', 'needs its quotes', errors('--key-subject', 'strict-key', '-k', 'ann', text='1'))
        self.topic('validated', settings=('--config', 'confluent.value.schema.validation=true'))
        expect_in('hint', '--encode for values', self.call('produce', 'validated', text='plain', code=1).stderr)

    def a_terminal_is_told_of_decoding(self):
        terminal = os.openpty()
        try:
            done = subprocess.run(self.words('consume', 'orders', '--exit'), stdout=terminal[1], stderr=subprocess.PIPE,
                                  timeout=HANG_SECONDS, check=True)
        finally:
            for descriptor in terminal:
                os.close(descriptor)
        expect('notes', 1, done.stderr.count(b'--decode'))
        expect('a note beside a pipe', False, '--decode' in self.read('orders', '--json')[1])

    def decoded_exports_lose_nothing(self):
        self.topic('mixed', {'key': binary(struct.pack('>i', 7)), 'value': binary(order('Bern', -1))},
                   {'value': binary(framed(3, b'\x02\x02' + PAYMENT_BYTES))},
                   {'value': binary(avro_string('by GUID')),
                    'headers': ['__value_schema_id', binary(b'\x01' + bytes(range(16))), 'other', 'x']},
                   {'value': binary(framed(999, b'\x00' + PAYMENT_BYTES))}, {'value': binary(framed(1, b'\xff'))},
                   {'value': binary(PAYMENT_BYTES)}, {'value': 'text'},
                   {'value': binary(framed(998, b'{"a": 1}'))}, {'key': 'gone', 'value': None})
        rows, errors = self.read('mixed', '--decode', '--json')
        expect('decoded', [{'city': 'Bern', 'total': -1}, PAYMENT_JSON, 'by GUID'], [r['payload'] for r in rows[:3]])
        expect('rows with a reason', [3, 4], [row['offset'] for row in rows if 'value_error' in row])
        expect_in('summary', '2 of the printed records are not decoded', errors)
        self.topic('copy')
        errors = self.call('produce', 'copy', '--json', text=lines(rows)).stderr
        expect(f'warnings in {errors}', False, 'warning' in errors)
        expect('copy', self.stored('mixed'), self.stored('copy'))

    def omitted_warnings_are_marked(self):
        self.topic('noisy', *({'value': binary(framed(900 + i, b'\xff'))} for i in range(12)))
        expect('marks of consume', 1, self.read('noisy', '--decode', '--json')[1].count('further reasons'))
        for count, marks in ((10, 0), (20, 1)):
            wide = {'value': 'v', **{f'extra{i}': i for i in range(count)}}
            errors = self.call('produce', 'noisy', '--json', text=lines([wide] * 2) + '{\n' * count, code=1).stderr
            expect(f'marks in {errors}', (marks, marks),
                   (errors.count('further ignored members'), errors.count('further errors')))

    def growing_waits_for_the_nodes(self):
        self.topic('grown')
        requests = self.call('topic', 'grow', 'grown', '-p', '9', '--trace').stderr
        expect_in('the requests after the change', 'Metadata', requests[requests.rindex('CreatePartitions'):])
        self.call('produce', 'grown', '-p', '8', text='last')

    def a_group_starts_at_the_beginning_of_added_partitions(self):
        def unread(group):
            return self.call('consume', 'wider', '--group', group, '--from', 'end', '--exit').stdout

        self.topic('wider', {'value': 'old'})
        self.call('consume', 'wider', '--group', 'reports', '--exit')
        self.call('topic', 'grow', 'wider', '-p', '4')
        self.call('produce', 'wider', '-p', '3', text='deleted\nnew\n')
        self.call('topic', 'trim', 'wider', '-p', '3', '--before', '1', '--yes')
        expect('the records of a group that read the topic', 'new\n', unread('reports'))
        expect('the records of a new group', '', unread('latecomers'))

    def follower_finds_a_new_schema(self):
        self.topic('late', {'value': binary(order('first', 1))})
        process, output = self.follow('late.out', 'consume', 'late', '--decode', '-c', '2')
        try:
            wait_until('the first record', HANG_SECONDS, lambda: 'first' in output.read_text())
            self.register({'subject': 'late-value', 'version': 1, 'id': 10, 'schema': '"long"'})
            self.call('produce', 'late', '--encode', text='12345')
            expect('exit code', 0, process.wait(HANG_SECONDS))
        finally:
            process.kill()
        expect('last line', '12345', output.read_text().splitlines()[-1])

    def follower_reads_an_added_partition(self):
        self.topic('growing', {'value': 'old'}, {'value': 'last'})
        process, output = self.follow('growing.out', 'consume', 'growing', '--from', '-1', '-c', '3')
        try:
            wait_until('the last record', HANG_SECONDS, lambda: 'last' in output.read_text())
            self.call('topic', 'grow', 'growing', '--partitions', '2')
            self.call('produce', 'growing', '-p', '1', text='first\nsecond\n')
            expect('exit code', 0, process.wait(HANG_SECONDS))
        finally:
            process.kill()
        expect('last lines', ['first', 'second'], output.read_text().splitlines()[-2:])

    def schemas_need_the_right_to_read(self):
        login = {'user': 'alice', 'password': 'alice-hidden-1'}
        self.cluster.set_password(**login)
        self.call('acl', 'add', 'alice', 'Read', 'topic:orders')
        rows, errors = self.read('orders', '--decode', '--json', **login)
        expect('decoded values', [], [row for row in rows if 'value_schema' in row])
        expect_in('warning', 'you may not read the topic _schemas', errors)
        expect_in('hint', 'needs Read on topic:_schemas', errors)

    def a_group_stays_at_a_record_that_it_cannot_search(self):
        login = {'user': 'bob', 'password': 'bob-hidden-1'}
        self.cluster.set_password(**login)
        self.topic('pending', {'value': '{"city":"Basel"}'}, {'value': binary(order('Bern', 5))})
        self.call('acl', 'add', 'bob', 'Read', 'topic:pending', 'group:searchers')
        search = ('--group', 'searchers', '--from', 'beginning', '--where', 'city = Bern')
        errors = self.call('consume', 'pending', '--exit', *search, code=1, **login).stderr
        expect_in('error', 'cannot search pending-0@1 without its schema', errors)
        committed = json.loads(self.call('group', 'lag', 'searchers', '-o', 'json').stdout)['groups']
        expect('committed offsets', [1], [row['committed'] for row in committed])
        expect('found with the schema', ['Bern'], [row['city'] for row in self.read('pending', *search)[0]])

    def registry(self):
        with http.server.ThreadingHTTPServer(('127.0.0.1', 0), Registry) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            url = f'http://127.0.0.1:{server.server_port}'
            secret = ('-X', 'basic.auth.user.info=reader:hidden-7')
            value = {'city': 'Sion', 'total': 3}
            try:
                self.topic('remote')
                self.call('produce', 'remote', '--encode', '--registry', url, *secret, text=json.dumps(value))
                expect('values', [value], self.read('remote', '--decode', '-X', 'schema.registry.url=' + url,
                                                    *secret)[0])
                rows, errors = self.read('remote', '--json', '--registry', url, *secret,
                                         '-X', 'schema.registry.url=' + url + '/other')
                expect('decoded with the password of another registry', False, 'value_schema' in rows[0])
                expect_in('hint', 'basic.auth.user.info', errors)
                expect_in('the warning', 'sends no client certificate', self.read(
                    'remote', '--json', '--registry', url, '-X', 'schema.registry.ssl.keystore.location=client.pem')[1])
            finally:
                server.shutdown()
        self.call('consume', 'remote', '--registry', 'registry', code=2)

    def schema_files(self):
        (self.folder / 'shop').mkdir()
        (self.folder / 'shop' / 'payment.proto').write_text(PAYMENT)
        (self.folder / 'money.proto').write_text(MONEY)
        (self.folder / 'broken.avsc').write_text('{"type": "recor"}')
        self.topic('bare', {'value': binary(PAYMENT_BYTES)})
        given = ('--schema', 'shop/payment.proto', '--message', 'Payment')
        expect('values', [PAYMENT_JSON], self.read('bare', *given)[0])
        export = lines(self.read('bare', '--json', *given)[0])
        expect_in('error', 'has no id', self.call('produce', 'bare', '--json', text=export, code=1).stderr)
        expect_in('error', 'recor', self.call('consume', 'bare', '--schema', 'broken.avsc', code=2).stderr)
        expect_in('error', 'No such file', self.call('consume', 'bare', '--schema', 'none.avsc', code=2).stderr)
        for text in ('', '\r', '// Only a line feed ends a comment.\r' + MONEY):
            (self.folder / 'empty.proto').write_text(text)
            self.call('consume', 'bare', '--exit', '--schema', 'empty.proto', code=2)

    def records_keep_their_meaning(self):
        self.register({'subject': 'sealed-key', 'version': 1, 'id': 20, 'schema': '"string"',
                       'ruleSet': {'domainRules': [{'name': 'seal', 'type': 'ENCRYPT'}]}})
        self.topic('kept', {'key': binary(framed(20, b'\4ab')), 'value': binary(framed(999, b'\2'))})
        (self.folder / 'int.avsc').write_text('"int"')
        rows, errors = self.read('kept', '--schema', 'int.avsc', '-f', '[%k, %s]\\n')
        expect('a long key', [[0x14046162, 1]], rows)
        expect_in('warning', 'not with the schema that it names', errors)
        sealed = ('produce', 'kept', '--schema-id', '20')
        expect_in('error', 'rule "seal"', self.call(*sealed, text='"x"', code=1).stderr)
        expect_in('error', 'binary data', self.call('produce', 'kept', '--json', '--subject', 'names', code=1,
                                                    text=lines([{'payload': framed(4, b'\2x').decode()}])).stderr)
        self.call(*sealed, '--ignore-rules', text='"x"')
        self.call('produce', 'kept', '--json', '--subject', 'payments-value',
                  text=lines([{'payload': {}, 'value_schema': {'id': 999, 'name': 'shop.Payment'}}]))
        expect('values', [framed(20, b'\2x'), framed(3, b'\2\2')],
               [value.encode() for _, value, _ in self.stored('kept')[1:]])

    def exact_key(self):
        by_librdkafka = zlib.crc32(b'foobar') % 12  # 5; Java's partitioner chooses 6
        self.topic('keyed', {'key': 'foobar', 'value': 1}, {'key': 'foobar', 'value': 2, 'partition': by_librdkafka},
                   {'key': 'foobar', 'value': 3, 'partition': 0}, {'key': 'foobar1', 'value': 4, 'partition': 6},
                   partitions=12)
        values, errors = self.read('keyed', '--key', 'foobar')
        expect('values', [1, 2, 3], sorted(values))
        expect_in('summary', '3 found among 4 records', errors)
        expect('the shortcut', [1, 2], sorted(self.read('keyed', '--key', 'foobar', '--default-partitions')[0]))
        self.call('consume', 'keyed', '--default-partitions', code=2)
        expect('values', [1, 2, 3], sorted(self.read('keyed', '--key-base64', 'Zm9vYmFy', '--all-partitions')[0]))
        self.call('produce', 'keyed', '--json', '--key-subject', 'names', text=lines(
            [{'key': 'other', 'value': 5, 'partition': 6}, {'key': 'foobar', 'value': 6, 'partition': 11}]))
        expect('two keys', [1, 2, 3, 5, 6], sorted(self.read('keyed', '-k', 'foobar', '-k', 'other', '--decode')[0]))
        expect('values with encoded keys', [1, 2, 3, 6], sorted(self.read('keyed', '--key', 'foobar', '--decode')[0]))
        expect_in('hint', 'add --decode', self.read('keyed', '--key', 'foobar', code=1)[1])
        expect('bytes among encoded keys', [1, 2, 3], sorted(self.read('keyed', '--key-base64', 'Zm9vYmFy')[0]))

    def filters_and_end_time(self):
        values = ['{"city": "Z\\u00fcrich", "total": 1}', binary(order('Bern', 9)), binary(order('Zürich', 20)),
                  binary(framed(999, b'\xff'))]
        self.topic('found', *({'value': value, 'timestamp': 1700000000000 + i, 'headers': {'n': str(i)}}
                              for i, value in enumerate(values)))

        def offsets(*words, code=0):
            return self.read('found', '-f', '%o\\n', *words, code=code)

        def decoded(*words):
            return offsets('--until', '1700000000003', *words)

        expect('contains', [0, 2], offsets('--contains', 'Zürich', code=1)[0])
        found, errors = offsets('--contains', 'total', code=1)
        expect('matches without decoding', [0], found)
        expect_in('warning', '3 of the records seem to have a schema', errors)
        expect_in('warning', 'has the field town.name\n', decoded('--where', 'total > 5 and town.name = Bern')[1])
        expect('warns of a field', False, 'has the field' in decoded('--where', 'total > 99 and city = Bern')[1])
        expect('two filters', [1], decoded('--where', 'total < 5 or total = 9', '--where', 'not total = 1')[0])
        expect('two texts', [0], offsets('--contains', 'total', '--contains', 'Zürich', code=1)[0])
        expect('two headers', [1], offsets('--header', '=1', '--header', 'n=')[0])
        expect_in('warning', 'total cannot be compared with "1,5"', decoded('--where', 'total > 1,5')[1])
        expect_in('error', 'earlier than --from', offsets('--from', '1h', '--until', '2h', code=2)[1])
        offsets('--from', 'e@1h', '--until', '2h', code=2)
        errors = offsets('--from', 's@1700000000', '--until', '1700000009')[1]
        errors += self.call('group', 'seek', 'early', 'found', '--to', 's@1700000000', '--yes').stderr
        expect('warnings of seconds', 3, errors.count('not seconds'))
        expect('until now', [0, 1, 2, 3], offsets('--until', 'now')[0])
        expect('header', [1], offsets('--header', 'n=1')[0])
        found, errors = offsets('--where', 'city = "Zürich" and total > 5', code=1)
        expect('filter', [2], found)
        expect_in('warning', 'the search may be incomplete: 1 of', errors)
        expect('count', [1], decoded('--where', 'total > 5', '-c', '1')[0])
        expect('until', '1\n', self.call('consume', 'found', '-f', '%o\\n', '--from', 's@1700000000001',
                                         '--until', '1700000000002').stdout)
        self.call('consume', 'found', '--where', 'city =', code=2)
        self.call('consume', 'found', '--until', 'soon', code=2)

    def a_time_range_judges_each_record(self):
        def seconds(*words):
            return self.read('skew', *words)[0]

        self.topic('skew', *({'value': second, 'timestamp': 1700000000000 + 1000 * second}
                             for second in (1, 4, 9, 2, 3, 5, 8, 4)))
        expect('before a time', [1, 4, 2, 3, 4], seconds('--until', '1700000005000'))
        expect('from a time', [4, 9, 5, 8, 4], seconds('--from', 's@1700000004000'))
        expect('a range', [4, 3, 4], seconds('--from', 's@1700000003000', '--until', '1700000005000'))
        expect('the shortcut', [1, 4], seconds('--from', 'e@1700000005000'))

    def a_group_keeps_its_place(self):
        def read(*words):
            return self.read('placed', '--group', 'placed', *words)[0]

        self.topic('placed', *({'value': i, 'timestamp': 1700000000000 + i} for i in range(4)))
        with open('/dev/full', 'wb') as full:
            done = subprocess.run(self.words('consume', 'placed', '--group', 'placed', '--exit'), stdout=full,
                                  stderr=subprocess.DEVNULL, timeout=HANG_SECONDS, check=False)
        expect('exit code with a full disk', 1, done.returncode)
        expect('the first records', [0, 1, 2], read('--count', '3'))
        expect('a stop before the commit', [], read('--until', '1700000000001'))
        expect('the rest', [3], read('--from', 'end', '--until', 'now'))
        expect_in('note', 'continues at its committed offsets',
                  self.read('placed', '--group', 'placed', '--from', 's@1700000000001')[1])

    def a_waiting_search_warns(self):
        process, output = self.follow('found.out', 'consume', 'found', '--where', 'town = Bern')
        try:
            wait_until('the warnings', HANG_SECONDS, lambda: 'may be incomplete' in output.read_text())
        finally:
            process.kill()
            process.wait(HANG_SECONDS)
        expect('warnings', 1, output.read_text().count('has the field town'))

    def transact(self, name, value, commit, topic='deals'):
        """Writes one record. `commit` None leaves the transaction open, and returns its producer."""
        with self.cluster.login() as node:
            def succeed(api, version, error_of=lambda response: response['error_code'], **fields):
                def attempt():
                    response = node.ask(api, version, transactional_id=name, **fields)
                    return error_of(response) == 0 and response
                return wait_until(api, HANG_SECONDS, attempt)

            node.ask('FindCoordinator', 3, key=name, key_type=1)
            found = succeed('InitProducerId', 4, transaction_timeout_ms=900000)
            producer = {'producer_id': found['producer_id'], 'producer_epoch': found['producer_epoch']}
            records = batch.build([value], producer_id=found['producer_id'], epoch=found['producer_epoch'], sequence=0,
                                  attributes=TRANSACTIONAL)
            succeed('Produce', 12, lambda response: response['responses'][0]['partition_responses'][0]['error_code'],
                    acks=-1, timeout_ms=60000,
                    topic_data=[{'name': topic, 'partition_data': [{'index': 0, 'records': records}]}])
            if commit is None:
                return producer
            succeed('EndTxn', 5, committed=commit, **producer)
            return None

    def an_export_waits_for_an_open_transaction(self):
        self.topic('busy', {'value': 'first'})
        producer = self.transact('checkout', b'inside', None, 'busy')
        self.call('produce', 'busy', text='behind')
        process, output = self.follow('busy.out', 'consume', 'busy', '--exit', '--quiet')
        try:
            wait_until('the note', HANG_SECONDS, lambda: 'waiting for an open transaction' in output.read_text())
            self.transact('later', b'later', None, 'busy')
            with self.cluster.login() as node:
                node.ask('EndTxn', 5, transactional_id='checkout', committed=True, **producer)
            expect('exit code', 0, process.wait(HANG_SECONDS))
        finally:
            process.kill()
        expect('last lines', ['inside', 'behind'], output.read_text().splitlines()[-2:])

    def uncommitted_records(self):
        def printed(*words, code=0):
            return self.call('consume', 'deals', '--exit', *words, code=code)

        self.topic('deals', {'value': 'plain'})
        self.transact('lost', b'lost', False)
        self.transact('kept', b'kept', True)
        wait_until('both markers', HANG_SECONDS, lambda: printed().stdout == 'plain\nkept\n')
        self.transact('pending', b'pending', None)
        marked = 'plain\n(aborted) lost\nkept\n(open) pending\n'
        expect('marks', marked, printed('--uncommitted').stdout)
        expect('marks with one batch in each fetch', marked,
               printed('--uncommitted', '-X', 'max.partition.fetch.bytes=1', '-X', 'fetch.max.bytes=1').stdout)
        expect('JSON', [None, 'aborted', None, 'open'],
               [row.get('transaction') for row in self.read('deals', '--uncommitted', '--json')[0]])
        unmarked = printed('-X', 'isolation.level=read_uncommitted')
        expect('output of the property', 'plain\nlost\nkept\npending\n', unmarked.stdout)
        expect_in('warning', '1 aborted, 1 open', unmarked.stderr)
        expect_in('error', 'an open transaction withholds', printed('--timeout', '5', code=1).stderr)
        process, output = self.follow('deals.out', 'consume', 'deals')
        try:
            wait_until('the note', HANG_SECONDS, lambda: 'waiting for an open transaction' in output.read_text())
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(HANG_SECONDS)

    def table(self):
        self.topic('sheet', {'key': '=1+1', 'value': binary(order('a,"b"', 1)), 'timestamp': 1700000000001})
        rows = list(csv.DictReader(io.StringIO(self.call('consume', 'sheet', '--exit', '--decode', '--csv').stdout)))
        expect('rows', [{'partition': '0', 'offset': '0', 'time': '2023-11-14T22:13:20.001Z', 'key': "'=1+1",
                         'value': '{"city":"a,\\"b\\"","total":1}', 'headers': '', 'transaction': ''}], rows)
        expect('warnings', 'warning: --columns: none of the printed records has the field totl\n',
               self.call('consume', 'sheet', '-e', '-q', '--columns', 'city,totl').stderr)
        expect_in('for Excel', '""total"":1', self.call('consume', 'sheet', '-e', '--excel').stdout)
        self.call('consume', 'sheet', '--csv', '--json', code=2)

    def a_repeated_setting(self):
        self.topic('twice', settings=('--config', 'retention.ms=7654321'))
        expect_in('the last value', '7654321', self.call('config', 'get', 'topic', 'twice', '-o', 'json').stdout)

    def binary_files_keep_their_bytes(self):
        files = (b'\x0a\x05alice\x10\x0d', b'a\0b\0\n\0', b'\xef\xbb\xbf\x01\r\n')
        path = self.folder / 'input'
        self.topic('bytes')
        for data in files:
            path.write_bytes(data)
            expect_in('note', 'is sent as one record', self.call('produce', 'bytes', 'input').stderr)
        with path.open('rb') as file:
            subprocess.run(self.words('produce', 'bytes'), stdin=file, capture_output=True, timeout=HANG_SECONDS,
                           check=True)
        expect_in('hint', '--whole', self.call('produce', 'bytes', text='a\0\nb\0', code=1).stderr)
        self.call('produce', 'bytes', text='a\0b\0\r')
        path.write_bytes(b'\xff\xfea\0\n\0')
        expect_in('error', 'UTF-16; save it as UTF-8', self.call('produce', 'bytes', 'input', code=1).stderr)
        self.call('produce', 'bytes', '--whole', 'input')
        stored = subprocess.run(self.words('consume', 'bytes', '--exit', '--format', '%s|'), capture_output=True,
                                timeout=HANG_SECONDS, check=True).stdout
        expect('records', [*files, files[-1], b'a\0b\0\r', path.read_bytes(), b''], stored.split(b'|'))

    def text_with_control_characters_is_lines(self):
        files = ((b'1\x01alice\n2\x01bob', '7 5'), (b'\xef\xbb\xbf1\x01alice\r\n2\x01bob\r\n', '7 5'),
                 (b'1\x01Ren\xe9\n2\x01a\x02b\x03c\n', '6 7'), (b'\x1e{}\n\x1e[1]\n', '3 4'),
                 (b'a,b\r\nc,d\r\n\x1a', '3 3 1'), (b'\x1b[1mab\x08c\nd\n', '8 1'),
                 (b'\x0bMSH\x1c\r\n' * 2, '5 5'), (b'\x12\x0a0123456789', '12'), (b'\x12\x05alice\x20\x0a', '9'))
        for number, (data, sizes) in enumerate(files):
            (self.folder / 'input').write_bytes(data)
            self.topic(f'export{number}')
            self.call('produce', f'export{number}', 'input')
            expect(f'the sizes of the records of {data}', sizes,
                   self.call('consume', f'export{number}', '--exit', '--format', '%S ').stdout.strip())
        expect_in('error', 'is not UTF-8 text',
                  self.call('produce', 'export0', '-K', ':', text='k\0:\0a\0', code=1).stderr)

    def input_of_another_shape_sends_nothing(self):
        def errors(*words, text):
            return self.call('produce', 'shapes', *words, text=text, code=1).stderr

        document = json.dumps({'value': 'lamp', 'headers': [{'key': 'origin', 'value': 'shop'}]}, indent=2)
        self.topic('shapes')
        for words, text in (((), document), (('--json',), document), (('-K', '|'), 'k|{"a": 1,\n"b": 2}'),
                            ((), '\ufeff[\r\n{"a": 1}\r\n]')):
            expect_in('error', '--whole', errors(*words, text=text))
        expect_in('error', 'leave --json out', errors('--json', text='{"id": 1}\n{"id": 2, "value": 3}'))
        expect_in('error', 'names partition 4, but shapes has only 1',
                  errors('--json', text='{"partition": 4, "value": 1}'))
        expect('records', [], self.stored('shapes'))
        self.call('produce', 'shapes', '--json', '--whole', text=document)
        self.call('produce', 'shapes', text='[main] begins {\n{\n')
        expect('values', ['lamp', '[main] begins {', '{'], [value for _, value, _ in self.stored('shapes')])

    def emptying(self):
        self.topic('full', *({'value': i, 'partition': i} for i in range(3)), partitions=3)
        self.call('topic', 'empty', 'full', code=1)
        expect('records without --yes', 3, len(self.stored('full')))
        self.call('topic', 'empty', 'full', '--yes')
        expect('records', [], self.stored('full'))
        self.call('topic', 'create', 'table', '-p', '3', '-r', '1', '--config', 'cleanup.policy=compact')
        await_equal('errors about compaction', 1,
                    lambda: self.call('topic', 'empty', 'table', '--yes', code=1).stderr.count('is compacted'))


def run(suite):
    with tempfile.TemporaryDirectory(prefix='records-', dir=BUILD) as folder:
        records = Records(folder)
        try:
            records.cluster.start()
            for test in (records.without_a_registry, records.decoding, records.encoding, records.mistakes_in_encoding,
                         records.a_terminal_is_told_of_decoding, records.omitted_warnings_are_marked,
                         records.decoded_exports_lose_nothing, records.follower_finds_a_new_schema,
                         records.follower_reads_an_added_partition, records.schemas_need_the_right_to_read,
                         records.a_group_stays_at_a_record_that_it_cannot_search, records.records_keep_their_meaning,
                         records.registry, records.schema_files, records.growing_waits_for_the_nodes,
                         records.a_group_starts_at_the_beginning_of_added_partitions,
                         records.exact_key, records.filters_and_end_time, records.a_waiting_search_warns,
                         records.uncommitted_records, records.table, records.a_repeated_setting, records.emptying,
                         records.a_time_range_judges_each_record, records.a_group_keeps_its_place,
                         records.binary_files_keep_their_bytes, records.text_with_control_characters_is_lines,
                         records.an_export_waits_for_an_open_transaction, records.input_of_another_shape_sends_nothing):
                suite.test(test.__name__, test)
            for test in daily_commands.TESTS:
                suite.test(test.__name__, functools.partial(test, records))
        finally:
            records.cluster.stop_all()
