#!/usr/bin/env python3
"""Checks feature_pairs.md, beside this file, and prints each violation.

    tests/lint/feature_pairs.py [ROOT]

The page has two tables: the features, and one row for each pair of them. A pair's cell is `cannot meet: REASON`, or
references separated by semicolons, optionally after `refused: `. A reference is one of

    situation `NAME`         which a SITUATIONS list in tests/sim has
    test `NAME` in `PATH`    which that file, below tests/, defines as a function or names in quotes
"""
import itertools
import pathlib
import re
import sys

PAGE = 'tests/lint/feature_pairs.md'
HEADING = '# Features against each other'
SITUATION = re.compile(r'situation `([^`]+)`')
TEST = re.compile(r'test `(\w+)` in `([^`]+)`')


def tables(page):
    """The tables of the section, each a list of rows of cells, without its two header lines."""
    section = page.partition(HEADING + '\n')[2].split('\n## ')[0]
    return [[[cell.strip() for cell in line.strip().strip('|').split('|')] for line in block.splitlines()[2:]]
            for block in re.findall(r'(?m)(?:^\|.*\n?)+', section)]


def without_comments(source):
    return re.sub(r'(?s)/\*.*?\*/', '', source)


def declared_situations(root):
    names = set()
    for path in (root / 'tests' / 'sim').rglob('*.c'):
        source = without_comments(path.read_text(encoding='utf-8'))
        for arguments in re.findall(r'(?ms)^(?:SITUATIONS\(|WORKLOAD_SITUATIONS\("\w+",)(.*?)\);', source):
            names.update(re.findall(r'"([^"]*)"', arguments))
    return names


def check_test(root, name, file):
    path = root / 'tests' / file
    if not path.is_file():
        yield f'there is no file tests/{file}'
        return
    text = path.read_text(encoding='utf-8')
    if not re.search(rf'''(?m)^\s*(def|static void) {name}\(|['"]{name}['"]''', text):
        yield f'tests/{file} has no test {name}'
    elif path.suffix == '.c' and not re.search(rf'\({name}[,)]', without_comments(text)):
        yield f'tests/{file} does not run its test {name}'


def check_cell(root, situations, pair, cell):
    if cell.startswith('cannot meet'):
        if not re.fullmatch(r'cannot meet: \S.*', cell):
            yield 'say why they cannot meet'
        return
    refused = cell.startswith('refused: ')
    for reference in (part.strip() for part in cell.removeprefix('refused: ').split(';')):
        if test := TEST.fullmatch(reference):
            yield from check_test(root, *test.groups())
        elif refused or not (situation := SITUATION.fullmatch(reference)):
            yield f'expected {"the test of the refusal" if refused else "a test or a situation"}, not "{reference}"'
        elif situation[1] not in situations:
            yield f'no SITUATIONS list has "{situation[1]}"'
        elif situation[1].startswith('met: ') and set(situation[1].removeprefix('met: ').split(', ')) != pair:
            yield f'"{situation[1]}" is about another pair'


def violations(root):
    found = tables((root / PAGE).read_text(encoding='utf-8'))
    if len(found) != 2 or not found[0]:
        yield f'expected the table of features and the table of pairs under "{HEADING}"'
        return
    features = [row[0] for row in found[0]]
    missing = {frozenset(pair): pair for pair in itertools.combinations(features, 2)}
    situations = declared_situations(root)
    for row in found[1]:
        pair = frozenset(row[:2])
        if len(row) != 3 or missing.pop(pair, None) is None:
            yield f'{", ".join(row[:2])}: expected two listed features that have no other row, and one cell'
        else:
            yield from (f'{row[0]}, {row[1]}: {what}' for what in check_cell(root, situations, pair, row[2]))
    for first, second in missing.values():
        yield f'{first}, {second}: this pair has no row'


def main(arguments):
    if arguments and not (pathlib.Path(arguments[0]) / PAGE).is_file():
        sys.exit(__doc__)
    found = list(violations(pathlib.Path(arguments[0]) if arguments else pathlib.Path(__file__).resolve().parents[2]))
    for what in found:
        print(f'{PAGE}: {what}')
    print(f'{len(found)} violations')
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
