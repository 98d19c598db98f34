"""What the generators of the reference pages share: reading the servers' sources, and checking or writing a page."""
import difflib
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The top folders of the servers' code, and which server runs it.
SERVERS = {'common': 'both', 'controller': 'controller', 'storage-node': 'node'}
LITERAL = r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*\''''


def sources():
    """Yields the server, the path and the text without comments of every C file and header."""
    for folder, server in SERVERS.items():
        for path in sorted((ROOT / folder).rglob('*.[ch]')):
            text = path.read_text(encoding='utf-8')
            yield server, path, re.sub(rf'({LITERAL})|/\*.*?\*/|//[^\n]*', lambda found: found[1] or ' ', text,
                                       flags=re.DOTALL)


def table(head, rows):
    lines = ['| ' + ' | '.join(cells) + ' |\n' for cells in (head, *rows)]
    return lines[0] + '|---' * len(head) + '|\n' + ''.join(lines[1:])


def check_or_write(page, text, write, command):
    """Exits with the difference and the `command` that regenerates the page if it does not hold `text`."""
    if write:
        page.write_text(text, encoding='utf-8')
        return
    found = page.read_text(encoding='utf-8') if page.exists() else ''
    if found != text:
        difference = difflib.unified_diff(found.splitlines(), text.splitlines(), 'page', 'code', n=0, lineterm='')
        sys.exit('\n'.join([*difference, f'{page.relative_to(ROOT)} is out of date: run {command}']))
