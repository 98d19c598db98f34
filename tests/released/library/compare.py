"""Comparisons. Those that yield give one line for each difference."""

import contextlib
import json
from collections.abc import Callable, Iterator

from .failures import Failed, wait_for


def differs(what: str, found: object, wanted: object) -> Iterator[str]:
    if found != wanted:
        yield f"{what}: {found} instead of {wanted}"


def soon(what: str, find: Callable[[], object], wanted: object) -> Iterator[str]:
    """For what a cluster needs a moment for."""
    with contextlib.suppress(Failed):
        wait_for(lambda: find() == wanted, what)
        return
    yield from differs(what, find(), wanted)


def has_all(new, old):
    """Whether what was found has all that was there. Objects may have more members, also in a string of JSON."""
    if isinstance(old, str) and isinstance(new, str) and old.startswith("{"):
        try:
            return has_all(
                [json.loads(line) for line in new.splitlines()], [json.loads(line) for line in old.splitlines()]
            )
        except ValueError:
            return False
    if isinstance(old, dict) and isinstance(new, dict):
        return all(key in new and has_all(new[key], old[key]) for key in old)
    if isinstance(old, list) and isinstance(new, list):
        return len(new) == len(old) and all(has_all(*pair) for pair in zip(new, old, strict=True))
    return new == old


def tree_differences(expected, found, place=""):
    """Additions are differences only where nothing can have been added: topics, their settings, records."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for key in expected:
            if key == "hundreds":
                continue
            where = f"{place} {key}".strip()
            if key not in found:
                yield f"{where}: is gone"
            elif key == "sha256" and expected[key] != found[key]:
                pairs = zip(expected["hundreds"], found["hundreds"], strict=False)
                first = next((at for at, (old, new) in enumerate(pairs) if old != new), len(expected["hundreds"]) - 1)
                yield f"{place}: other records, first among the {first * 100 + 1}st to {first * 100 + 100}th"
            else:
                yield from tree_differences(expected[key], found[key], where)
        if place == "topics":
            yield from (
                f"the topic {key} is there, and was not"
                for key in found
                if key not in expected and not key.startswith("__")
            )
        if "configs" in place.split():
            yield from (f"{place} {key}: is set to {found[key]!r}, and was not" for key in found if key not in expected)
    elif isinstance(expected, list) and isinstance(found, list):
        if len(expected) != len(found):
            yield f"{place}: {len(found)} instead of {len(expected)}"
        for number, pair in enumerate(zip(expected, found, strict=False)):
            yield from tree_differences(*pair, f"{place} {number}")
    elif expected != found:
        yield f"{place}: {found!r} instead of {expected!r}"
