"""Tables in `millrace produce` and `consume`, and the progress line. Each step gets the `Site` of topic_copy.py."""
import contextlib
import csv
import io
import json
import os
import re
import select
import subprocess

from cluster import MILLRACE
from suite import HANG_SECONDS, expect, expect_in

DECIMAL = {'type': 'bytes', 'logicalType': 'decimal', 'precision': 12, 'scale': 2}
CUSTOMER = {'type': 'record', 'name': 'Customer', 'fields': [
    {'name': 'id', 'type': 'long'}, {'name': 'name', 'type': 'string'},
    {'name': 'city', 'type': ['null', 'string'], 'default': None}, {'name': 'balance', 'type': DECIMAL},
    {'name': 'vip', 'type': 'boolean'}, {'name': 'since', 'type': {'type': 'int', 'logicalType': 'date'}},
    {'name': 'tags', 'type': {'type': 'array', 'items': 'int'}}]}
HEADER = [field['name'] for field in CUSTOMER['fields']]
NAMES = ('Zoë', 'Doe, John', 'Ann "A" Lee', 'two\nlines', '007')


def customers(count):
    return [[str(n), NAMES[n % 5], ('Bern', '')[n % 2], f'{n - 70}.50', ('true', 'false')[n % 3 > 0],
             f'2026-01-{n % 28 + 1:02}', f'[{n},1]'] for n in range(count)]


def table(rows):
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


def rows_of(text):
    return list(csv.reader(io.StringIO(text)))


def a_table_comes_out_as_it_went_in(site):
    rows = customers(200_000)
    site.run('topic', 'create', 'customers', '-p', '6', '-c', 'cleanup.policy=compact')
    site.run('schema', 'add', 'customers-value', site.file('customer.avsc', CUSTOMER))
    site.run('produce', 'customers', '--csv', '--encode', '--key-field', 'ID',
             site.file('in.csv', table([HEADER, *rows])))
    header, *found = rows_of(site.run('consume', 'customers', '--fields', '--quiet'))
    expect('the header', HEADER, header)
    expect('equal rows', True, rows == sorted(found, key=lambda row: int(row[0])))
    expect('a record', {'id': 1, 'name': 'Doe, John', 'city': None, 'balance': -69.5, 'vip': False,
                        'since': '2026-01-02', 'tags': [1, 1]},
           json.loads(site.run('consume', 'customers', '--key', '1', '--decode', '--exit', '--quiet')))
    expect('chosen columns', [['key', 'city'], ['4', 'Bern']],
           rows_of(site.run('consume', 'customers', '--key', '4', '--fields', '--columns', 'key,city', '--quiet')))


def a_bad_row_sends_nothing(site):
    words = ('produce', 'none', '--csv', '--subject', 'customers-value')
    rows = [HEADER, *(row for row in customers(200_000) if '\n' not in row[1])]
    site.run('topic', 'create', 'none')
    site.says(1, 'line 160002: cannot encode the value: vip', *words,
              given=table([*rows, [*rows[1][:4], '?', *rows[1][5:]]]))
    site.says(1, 'nothing was sent', *words, site.file('good.csv', table(rows[:2])), 'missing.csv')
    site.says(1, 'line 2: the record is larger', 'produce', 'none', '--csv', given='a\n' + 'x' * 2_000_000)
    site.says(1, 'line 2: the key', 'produce', 'none', '--key-field', 'id', site.file('bad.jsonl', '{"id": 1}\n{}\n'))
    large = site.file('large.csv', table(rows))
    with site.running(*words, large, TMPDIR=f'{large}.missing') as process:
        expect_in('the hint', 'set TMPDIR', process.stdout.read())
        expect('the exit code without a temporary directory', 1, process.wait(HANG_SECONDS))
    expect('the records', '', site.run('consume', 'none', '--exit', '--quiet'))


def every_format_gives_the_types(site):
    proto = 'syntax = "proto3"; message Item { int32 item_id = 1; string code = 2; optional bool sold = 3; }'
    schema = {'type': 'object', 'properties': {'item_id': {'$ref': '#/definitions/id'}, 'code': {'type': 'string'},
                                               'sold': {'type': ['boolean', 'null']}},
              'definitions': {'id': {'type': 'integer'}}}
    key = {'type': 'record', 'name': 'Key', 'fields': [{'name': 'item_id', 'type': 'int'}]}
    for topic, file in (('proto', site.file('item.proto', proto)), ('json', site.file('item.json', schema))):
        site.run('topic', 'create', topic, '-p', '1')
        site.run('schema', 'add', topic + '-value', file)
        site.run('schema', 'add', topic + '-key', site.file('key.avsc', key))
        site.run('produce', topic, '--csv', '--encode', '--key-field', 'item_id',
                 input='Item ID;Code;Sold\n7;007;TRUE\n')
        site.run('produce', topic, '--encode', '--key-field', 'item_id', input='{"item_id":7,"code":"007","sold":true}')
        expect('the records', ['{"item_id":7}={"item_id":7,"code":"007","sold":true}'] * 2,
               site.run('consume', topic, '--decode', '-K=', '--exit', '--quiet').splitlines())


def no_field_is_left_out(site):
    site.run('topic', 'create', 'mixed', '-p', '1')
    site.run('produce', 'mixed', '-K:', '-Z', input='a:{"n": 1}\nb:{"m": "=1+1", "n": {"x": 2}}\nc:text\na:\n')
    expect('the table', [['n', 'm', 'value', 'deleted_key'], ['1', '', '', ''], ['{"x": 2}', "'=1+1", '', ''],
                         ['', '', 'text', ''], ['', '', '', 'a']],
           rows_of(site.run('consume', 'mixed', '--fields', '--quiet')))
    site.says(2, 'needs --columns', 'consume', 'mixed', '--fields', '--group', 'readers')
    site.run('produce', 'json', '--plain-values', input='{"item_id": 8}')
    site.says(0, 'json-0@2 has no schema id', 'consume', 'json', '--decode', '--exit')
    site.run('produce', 'json', '--whole', input='\0\0\0\0\x7fno such schema')
    site.says(1, 'lacks the fields of 1', 'consume', 'json', '--fields')


def record(*fields):
    return {'type': 'record', 'name': 'Row', 'fields': [{'name': name, 'type': kind} for name, kind in fields]}


def create(site, topic, **schemas):
    site.run('topic', 'create', topic, '-p', '1')
    for part, schema in schemas.items():
        suffix = 'json' if schema['type'] == 'object' else 'avsc'
        site.run('schema', 'add', f'{topic}-{part}', site.file('schema.' + suffix, schema))


def an_export_loads_again(site):
    schema = record(('id', 'string'), ('n', ['null', 'string', 'long']))
    values = [{'id': key, 'n': n} for key, n in (
        ('007', 7), ('1E5', 'true'), ("'007", '{"a":1}'), ('bell\a', 'null'), ('id', 'n'), ('a|b', ''), ('', None),
        (' ', None))]
    lines = [json.dumps(value) + '\n' for value in values]
    for topic, schemas in (('keyless', {}), ('keyed', {}), ('typed', {'key': record(('id', 'string'))})):
        keyed = () if topic == 'keyless' else ('--key-field', 'id')
        create(site, topic, value=schema, **schemas)
        site.run('produce', topic, '--encode', *keyed, input=''.join(lines[:-2] if keyed else lines))
        if keyed:
            site.run('produce', topic, '-K|', '-Z', *(('--key-subject', 'typed-key') if schemas else ()),
                     input='{"id":"007"}|' if schemas else '007|')
        for number, form in enumerate(((), ('--excel',))):
            create(site, f'{topic}-{number}', value=schema, **schemas)
            site.run('produce', f'{topic}-{number}', '--csv', '--encode', *keyed,
                     input=site.run('consume', topic, '--fields', *form, '--quiet'))
            expect(f'the records of {topic} {form}', *(site.run('consume', each, '--decode', '-ZK|', '--exit', '-q')
                                                       for each in (topic, f'{topic}-{number}')))


def a_cell_must_fit_its_type(site):
    create(site, 'counts', value=record(('n', 'int'), ('x', 'double')))
    site.says(1, 'thousands separator', 'produce', 'counts', '--csv', '--encode', given='n,x\n12.000,1\n')
    site.run('produce', 'counts', '--csv', '--encode', input='n,x\n12.0,1.500\n1,inf\n')
    expect('the numbers', [{'n': 12, 'x': 1.5}, {'n': 1, 'x': 'Infinity'}],
           [row['payload'] for row in site.records('counts', '--decode')])
    create(site, 'days', value={'type': 'object', 'properties': {
        'day': {'type': 'string', 'format': 'date'}, 'at': {'type': 'string', 'format': 'date-time'}}})
    site.says(1, 'is not a date', 'produce', 'days', '--csv', '--encode', given='day\n46082\n')
    site.says(1, 'is not a time', 'produce', 'days', '--csv', '--encode', given='at\n46082\n')
    site.run('produce', 'days', '--csv', '--encode', input='day,at\n2026-03-01,2026-03-01T09:00:00+01:00\n')
    expect('the times', [{'day': '2026-03-01', 'at': '2026-03-01T09:00:00+01:00'}],
           [row['payload'] for row in site.records('days', '--decode')])


def plain_json_is_kept_out_of_a_topic_with_a_schema(site):
    create(site, 'avro', value=record(('n', 'int')))
    site.says(1, 'add --encode', 'produce', 'avro', '--csv', given='n\n1\n')
    site.run('produce', 'avro', '--encode', input='{"n": 1}')
    site.says(1, 'add --encode', 'produce', 'avro', '--csv', given='n\n1\n')
    site.says(1, 'add --encode', 'produce', 'avro', given='{"n": 2}\n{"n": 3}\n')
    expect('the records', 1, site.count('avro'))
    site.run('produce', 'avro', '--plain-values', input='{"n": 2}')


def the_settings_of_the_topic_are_checked_first(site):
    rows = 'id,text\n' + ''.join(f'{n},{"x" * (5000 if n == 3000 else 20)}\n' for n in range(6000))
    site.run('topic', 'create', 'small', '-c', 'max.message.bytes=2000', '-c', 'cleanup.policy=compact')
    site.says(1, "name the key's column with --key-field", 'produce', 'small', '--csv', given=rows)
    site.says(1, "line 3002: the record is larger than the topic's", 'produce', 'small', '--csv', '--key-field', 'id',
              given=rows)
    expect('the records', 0, site.count('small'))
    site.says(0, '6000 records delivered', 'produce', 'small', '--csv', '--key-field', 'id', '-z', 'zstd', given=rows)


def a_search_tells_what_it_could_not_compare(site):
    create(site, 'totals')
    site.run('produce', 'totals', '--csv', input='id,total\n1,80\n2,120\n3,\n4,"1,200.50"\n')
    errors = site.says(0, '2 of the records that were left out', 'consume', 'totals', '--where', 'total > 100',
                       '--exit').stderr
    expect_in('the advice', 'only if it is written like 1234.5', errors)
    site.write('totals', *({'key': {'base64': key}, 'value': 'x'} for key in ('AAAAAAAAABE=', 'AAAAEQ==', 'AAAAEg==')))
    expect('integer keys', 2, len(site.records('totals', '--key', '17')))
    create(site, 'ids', key=record(('id', 'int')), value=record(('id', 'int')))
    site.run('produce', 'ids', '--encode', '--key-field', 'id', input='{"id": 17}')
    site.says(1, 'add --decode', 'consume', 'ids', '--contains', '17', '--exit')
    site.says(1, "--where 'key.id = 17'", 'consume', 'ids', '--key', '17', '--decode', '--exit')
    expect('a whole key', 1, len(site.records('ids', '--key', '{"id": 17}', '--decode')))


@contextlib.contextmanager
def on_a_terminal(site, *words):
    """Yields a function that waits until the standard error has matched a pattern."""
    terminal, far = os.openpty()
    shown = bytearray()

    def await_line(pattern):
        while not re.search(pattern, shown.decode()):
            expect(f'more output after {shown}', [terminal], select.select([terminal], [], [], HANG_SECONDS)[0])
            shown.extend(os.read(terminal, 4096))

    with subprocess.Popen([MILLRACE, *words], cwd=site.home, env=site.environment, stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=far) as process:
        try:
            yield await_line
        finally:
            process.kill()
            os.close(terminal)
            os.close(far)


def long_work_shows_its_progress(site):
    small = ('-X', 'max.request.size=50000', '-X', 'batch.size=16384', '-X', 'max.partition.fetch.bytes=20000')
    site.run('topic', 'create', 'slowly')
    for number, (verb, *words) in enumerate((
            ('sent', 'produce', 'slowly', 'in.csv'), ('sent', 'produce', 'slowly', '--csv', 'in.csv'),
            ('read', 'consume', 'customers', '--exit'), ('copied', 'topic', 'copy', 'customers', 'slow-copy'))):
        limit = 'fetch' if verb == 'read' else 'produce'
        site.run('quota', 'set', f'client-id:slow-{number}', limit + '=100KB/s')
        with on_a_terminal(site, *words, *small, '-X', f'client.id=slow-{number}') as await_line:
            await_line(rf'\r{verb} [1-9]\d* records, \d+/s, \d+%, [\d.]+ \w+ left *\r')


STEPS = (a_table_comes_out_as_it_went_in, a_bad_row_sends_nothing, every_format_gives_the_types, no_field_is_left_out,
         an_export_loads_again, a_cell_must_fit_its_type, plain_json_is_kept_out_of_a_topic_with_a_schema,
         the_settings_of_the_topic_are_checked_first, a_search_tells_what_it_could_not_compare,
         long_work_shows_its_progress)
