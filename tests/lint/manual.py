#!/usr/bin/env python3
"""Checks the README and the manual, and prints each violation.

    tests/lint/manual.py [ROOT]

- The index, docs/README.md, lists every page. A page is for users unless an EXEMPT section of the index lists it.
- The README stays within its limit of words, which are counted like `wc -w`.
- Every relative link leads to a file, and its anchor to a heading.
- The commands, their long options and the metrics in the pages for users exist in the generated references.
- No example, there or in the commands' help, puts a password on a command line.
"""
import functools
import pathlib
import re
import sys
from collections.abc import Iterator

README_WORDS_MAX = 600
EXEMPT = ('Generated references', 'For contributors')
SOURCE_FOLDERS = ('cli', 'common', 'controller', 'deploy', 'docs', 'storage-node', 'tests')
BLOCK = re.compile(r'(?ms)^ *```.*?^ *```')
SPAN = re.compile(r'`([^`]+)`')
OPTION = re.compile(r'(?<![\w-])--[a-z][a-z0-9-]*')
# A call begins a command line or follows `kubectl exec POD --`, and ends before the next command or a comment.
CALL = re.compile(r'(?m)(?:^|[|;&$(]|--) *millrace +(?:-\S+ \S+ )*([a-z][^|;&#\n]*)')

PASSWORD_ARGUMENT = re.compile(r'(?:-X ?|--set[\w-]* |--from-literal=)'
                               r'[\w.]*(?:password|secret\.key|user\.info|jaas\.config)='
                               r'|(?<![\w-])-u \w+:\w|echo [^$"|]+\| millrace user create')


@functools.cache
def read(path: pathlib.Path) -> str:
    return path.read_text(encoding='utf-8')


def links(text: str) -> list[str]:
    targets = re.findall(r'\]\(([^)\s]+)\)', SPAN.sub('', BLOCK.sub('', text)))
    return [target for target in targets if ':' not in target]


def sections(text: str) -> dict[str, str]:
    return dict(re.findall(r'(?ms)^## ([^\n]+)\n(.*?)(?=^## |\Z)', text))


@functools.cache
def anchors(page: pathlib.Path) -> set[str]:
    headings = re.findall(r'(?m)^#+ (.+)', BLOCK.sub('', read(page)))
    return {re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-') for heading in headings}


def broken_links(page: pathlib.Path) -> Iterator[str]:
    for link in links(read(page)):
        name, _, anchor = link.partition('#')
        target = page.parent / name if name else page
        if not target.exists() or (anchor and target.suffix == '.md' and anchor not in anchors(target)):
            yield f'broken link {link}'


def unknown_names(text: str, commands: dict[str, str], metrics: str) -> Iterator[str]:
    """`commands` holds the sections of commands.md, and `metrics` the text of metrics.md."""
    spans = [' '.join(span.split()) for span in SPAN.findall(BLOCK.sub('', text))]
    for call in CALL.findall('\n'.join(BLOCK.findall(text) + spans).replace('\\\n', ' ')):
        words = ['millrace', *call.partition(' -')[0].split()]
        name = ' '.join(words[:3])
        section = commands.get(name) or commands.get(' '.join(words[:2]))
        if section:
            known = OPTION.findall(section + commands['Global options'])
            yield from (f'unknown option {option} of {name}' for option in OPTION.findall(call) if option not in known)
        elif not any(command.startswith(name + ' ') for command in commands):
            yield f'unknown command {name}'
    for span in spans:
        if re.fullmatch(r'millrace_\w+\*?', span) and f'`{span}`'.removesuffix('*`') not in metrics:
            yield f'unknown metric {span}'


def user_pages(root: pathlib.Path) -> list[pathlib.Path]:
    index = sections(read(root / 'docs/README.md'))
    exempt = {link for heading in EXEMPT for link in links(index[heading])}
    return [page for page in sorted([*root.glob('docs/*.md'), *root.glob('docs/runbooks/*.md')])
            if page.name not in exempt]


def count_words(pages: list[pathlib.Path]) -> int:
    return sum(len(read(page).split()) for page in pages)


def violations(root: pathlib.Path) -> Iterator[str]:
    readme, for_users = root / 'README.md', user_pages(root)
    listed = {'README.md', *links(read(root / 'docs/README.md'))}
    names = (str(page.relative_to(root / 'docs')) for page in for_users)
    yield from (f'docs/README.md: does not list {name}' for name in names if name not in listed)
    if count_words([readme]) > README_WORDS_MAX:
        yield f'README.md: {count_words([readme])} words, but at most {README_WORDS_MAX} are allowed'
    patterns = ['*.md', *(f'{folder}/**/*.md' for folder in SOURCE_FOLDERS)]
    for page in (page for pattern in patterns for page in sorted(root.glob(pattern))):
        if 'node_modules' not in page.parts:
            yield from (f'{page.relative_to(root)}: {problem}' for problem in broken_links(page))
    commands, metrics = sections(read(root / 'docs/commands.md')), read(root / 'docs/metrics.md')
    for page in [readme, *for_users]:
        yield from (f'{page.relative_to(root)}: {problem}' for problem in unknown_names(read(page), commands, metrics))
    for page in [readme, root / 'docs/commands.md', *for_users]:
        yield from (f'{page.relative_to(root)}: a password on a command line: {found}'
                    for found in PASSWORD_ARGUMENT.findall(read(page)))


def main() -> int:
    root = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else pathlib.Path(__file__).resolve().parents[2]
    found = list(violations(root))
    print(*found, f'{count_words(user_pages(root))} words for users, {len(found)} violations', sep='\n')
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main())
