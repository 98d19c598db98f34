#!/usr/bin/env python3
"""Tests the rules of manual.py on a small manual."""
import pathlib
import tempfile
import unittest

import manual

INDEX = '''[Use](use.md)
## Generated references
[Commands](commands.md), [Metrics](metrics.md)
## For contributors
[Design](design.md)
'''
PAGES = {
    'README.md': '',
    'docs/README.md': INDEX,
    'docs/commands.md': '## Global options\n`--profile`\n## millrace topic ls\n`--all`\n## millrace status\n`--wait`\n',
    'docs/metrics.md': '`millrace_disk_bytes`',
    'docs/design.md': "## A node's `disk`\n```\n# comment\n```\n",
    'docs/use.md': '',
}


def violations(text: str, page: str = 'docs/use.md') -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        (root / 'docs').mkdir()
        for name, content in {**PAGES, page: text}.items():
            (root / name).write_text(content, encoding='utf-8')
        return [line.partition(': ')[2] for line in manual.violations(root)]


class Rules(unittest.TestCase):
    def test_the_limit_of_the_readme_is_exact(self) -> None:
        self.assertEqual(violations('word ' * 600, 'README.md'), [])
        self.assertEqual(len(violations('word ' * 600 + '|', 'README.md')), 1)

    def test_other_pages_have_no_limit(self) -> None:
        self.assertEqual(violations('word ' * 40_000, 'docs/use.md'), [])

    def test_the_index_lists_every_page(self) -> None:
        self.assertEqual(violations('', 'docs/new.md'), ['does not list new.md'])

    def test_links_need_their_file_and_heading(self) -> None:
        self.assertEqual(violations('[a](design.md#a-nodes-disk) [b](https://example.com) `c[0](d)`'), [])
        for link in ('gone.md', '#gone', 'design.md#comment'):
            self.assertEqual(violations(f'[`a`]({link})'), [f'broken link {link}'])

    def test_commands_and_their_options_exist(self) -> None:
        self.assertEqual(violations('`millrace topic`, `millrace topic ls --all --profile a | wc --lines`'), [])
        self.assertEqual(violations('`millrace --profile a topic\nlist`'), ['unknown command millrace topic list'])
        self.assertEqual(violations('```\ntrue && millrace status \\\n --all\n```'),
                         ['unknown option --all of millrace status'])

    def test_metrics_exist(self) -> None:
        self.assertEqual(violations('`millrace_disk_bytes`, `millrace_disk_*`, `millrace_disk`'),
                         ['unknown metric millrace_disk'])


if __name__ == '__main__':
    unittest.main()
