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
    with site.running(*words, site.file('large.csv', table(rows)), TMPDIR='/nonexistent') as process:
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
    site.run('produce', 'json', input='{"item_id": 8}')
    site.says(0, 'json-0@2 has no schema id', 'consume', 'json', '--decode', '--exit')
    site.run('produce', 'json', '--whole', input='\0\0\0\0\x7fno such schema')
    site.says(1, 'lacks the fields of 1', 'consume', 'json', '--fields')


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
         long_work_shows_its_progress)
