#!/usr/bin/env python3
"""Prints each line of the product that mentions a release before the previous one (decision 109).

    tests/lint/old_releases.py [ROOT]

Such a line usually explains a fallback that nothing needs any more. The files in old-readers.txt, beside this one, read
or migrate stored data and are exempt. A listed file that has no such line is a violation too.
"""
import pathlib
import re
import sys

FOLDERS = ('cli', 'common', 'controller', 'deploy', 'storage-node')
SUFFIXES = {'.c', '.cc', '.h', '.kmsg', '.md', '.py', '.sh', '.tpl', '.ts', '.tsx', '.txt', '.yaml'}
READERS = 'tests/lint/old-readers.txt'
FLOOR = re.compile(r'#define RELEASE_FLOOR "(\d+)\.(\d+)\.')
VERSION = re.compile(r'(?<![\w.=-])(0)\.(\d+)\.0(?!\.?\d)')
# The words may be on two lines of a comment.
WORDS = re.compile(r'\b(?:earlier|older|first)[\s*#]+releases?\b|\breleases? \d\b(?!\.)', re.IGNORECASE)


def mentions(text: str, floor: tuple[int, int]) -> list[int]:
    """The numbers of the lines that mention an old release."""
    found = [*WORDS.finditer(text),
             *(match for match in VERSION.finditer(text) if (0, 0) < (int(match[1]), int(match[2])) < floor)]
    return sorted({text.count('\n', 0, match.start()) + 1 for match in found})


def violations(root: pathlib.Path) -> list[str]:
    major, minor = FLOOR.findall((root / 'common/rpc/release_floor.h').read_text(encoding='utf-8'))[0]
    listed = (root / READERS).read_text(encoding='utf-8').splitlines()
    readers = {line for line in listed if line and not line.startswith('#')}
    paths = sorted(path for folder in FOLDERS for path in (root / folder).rglob('*')
                   if path.suffix in SUFFIXES and 'node_modules' not in path.parts and path.is_file())
    found = {str(path.relative_to(root)): mentions(path.read_text(encoding='utf-8'), (int(major), int(minor)))
             for path in paths}
    return [*(f'{name}:{number}: mentions a release before the previous one' for name, numbers in found.items()
              if name not in readers for number in numbers),
            *(f'{READERS}: {name} mentions no old release' for name in sorted(readers) if not found.get(name))]


if __name__ == '__main__':
    problems = violations(pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else '.'))
    print(*problems, f'{len(problems)} violations', sep='\n')
    sys.exit(1 if problems else 0)
