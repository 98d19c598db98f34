#!/usr/bin/env python3
"""Checks docs/log-events.md against the trace calls in the servers' sources.

Names, levels, servers and fields come from the calls. The explanations are written in the page itself: --write keeps
them, adds an empty row for a new event and drops the row of a removed one.
"""
import argparse
import collections
import re
import sys

from pages import LITERAL, ROOT, check_or_write, sources, table

PAGE = ROOT / 'docs' / 'log-events.md'
COMMAND = 'tests/references/log_events.py --write'
SECTIONS = {'error': 'Errors', 'warn': 'Warnings', 'info': 'Information', 'debug': 'Debugging'}
NEEDS_ACTION = ('error', 'warn')
HEAD = ('event', 'level', 'server', 'fields', 'meaning', 'what to do')
INTRODUCTION = f'''# Log events

Every event that nodes and controllers log. [Monitoring](monitoring.md#logging) describes the format and the log level.

- Every line also has `time`, `level`, `from` and `event`, and may have `suppressed` or `dropped`.
- A field in parentheses is present only in some lines of the event.
- The server `both` also marks events of the code that the two servers share; the meaning says if only one logs it.
- An event with two levels is listed under the more severe one.

The first four columns are generated from the code by `{COMMAND}`. The explanations are edited
in this page.
'''

Call = collections.namedtuple('Call', 'levels server fields')


def arguments(text, start):
    """The arguments of the call whose opening parenthesis ends at `start`."""
    found = []
    depth = 0
    for token in re.compile(rf'{LITERAL}|[(){{}},]').finditer(text, start):
        if depth == 0 and token[0] in (',', ')'):
            found.append(text[start:token.start()].strip())
            start = token.end()
            if token[0] == ')':
                break
        else:
            depth += (token[0] in ('(', '{')) - (token[0] in (')', '}'))
    return found


def event_names(text, position, argument):
    """The literals in `argument`, or, if it is a parameter of the enclosing function, those that its callers pass.

    Empty if a name is not a literal of this file.
    """
    if not argument.isidentifier():
        return re.findall(r'"(\w+)"', argument)
    function = list(re.finditer(r'^static [^(;=]*?(\w+)\(', text[:position], re.MULTILINE))[-1:]
    parameters = [re.split(r'\W', each)[-1] for each in arguments(text, function[0].end())] if function else []
    if argument not in parameters:
        return []
    passed = [re.findall(r'"(\w+)"', arguments(text, call.end())[parameters.index(argument)])
              for call in re.finditer(rf'^ .*?\b{function[0][1]}\(', text, re.MULTILINE)]
    return [name for names in passed for name in names] if all(passed) else []


def scan():
    """The calls of each event, by its name."""
    events = collections.defaultdict(list)
    for server, path, source in sources():
        text = re.sub(r'^#define (?:trace_\w+|TRACE_EVENT)\((?:.*\\\n)*.*', '', source, flags=re.MULTILINE)
        text = text.replace('trace_crash(', 'trace_error(')
        for call in re.finditer(r'(?<!void )\b(?:trace_(error|warn|info|debug|write)|TRACE_EVENT)\(', text):
            words = arguments(text, call.end())
            levels = [call[1]] if call[1] in SECTIONS else re.findall(r'trace_(\w+)', words.pop(0).lower())
            names = event_names(text, call.start(), words[0])
            fields = [re.match(r'T_\w+\(\s*"(\w+)"', word) for word in words[1:]]
            if not levels or not names or not all(fields):
                sys.exit(f'{path}: the level, name and field names of the event {words[0]} must be literals')
            for name in names:
                events[name].append(Call(levels, server, [field[1] for field in fields]))
    return events


def explanations():
    """The cells after the generated ones in each row of the page, by the event's name."""
    text = PAGE.read_text(encoding='utf-8')
    return {name: [cell.strip() for cell in cells.split('|')]
            for name, cells in re.findall(r'^\| `(\w+)` (?:\|[^|\n]*){3}\|(.*)\|$', text, re.MULTILINE)}


def describe(calls):
    """The levels, most severe first, and the cells for server and fields."""
    levels = [level for level in SECTIONS if any(level in call.levels for call in calls)]
    servers = {call.server for call in calls}
    # Sorted, so that the order of the fields does not depend on the names of the source files.
    lists = sorted((call.fields for call in calls), key=lambda fields: (-len(fields), fields))
    fields = [f'`{field}`' if all(field in each for each in lists) else f'(`{field}`)'
              for field in dict.fromkeys(field for each in lists for field in each)]
    return levels, servers.pop() if len(servers) == 1 else 'both', ', '.join(fields)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--write', action='store_true', help='update the page')
    write = parser.parse_args().write
    written = explanations()
    rows = {level: [] for level in SECTIONS}
    unexplained = []
    for name, calls in sorted(scan().items()):
        levels, server, fields = describe(calls)
        cells = [*written.get(name, []), '', ''][:2 if levels[0] in NEEDS_ACTION else 1]
        rows[levels[0]].append([f'`{name}`', ', '.join(levels), server, fields, *cells])
        if not all(cells):
            unexplained.append(name)
    text = INTRODUCTION + ''.join(f'\n## {SECTIONS[level]}\n\n{table(HEAD[:len(each[0])], each)}'
                                  for level, each in rows.items() if each)
    check_or_write(PAGE, text, write, COMMAND)
    if unexplained:
        sys.exit(f'{PAGE.relative_to(ROOT)}: fill in the empty cells of {", ".join(unexplained)}')


if __name__ == '__main__':
    main()
