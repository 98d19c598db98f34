#!/usr/bin/env python3
"""The rule of old_releases.py."""
import unittest

from old_releases import mentions

FLOOR = (0, 8)


class Mentions(unittest.TestCase):
    def test_old_releases_are_found(self):
        for text in ('a node of 0.7.0.', 'Releases 1 to 3', 'an earlier\n * release', 'Older releases'):
            self.assertEqual([2], mentions(f'\n{text}', FLOOR), text)

    def test_other_versions_and_addresses_are_not(self):
        for text in ('release 0.8.0', 'the previous release', '0.10.0', '10.0.1.0', '0.1.0.1', '0.0.0', 'lib==0.6.0'):
            self.assertEqual([], mentions(text, FLOOR), text)

    def test_the_rule_follows_the_floor(self):
        self.assertEqual([1], mentions('release 0.8.0', (0, 9)))


if __name__ == '__main__':
    unittest.main()
