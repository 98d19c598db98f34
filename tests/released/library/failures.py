"""The two ways in which a check fails, and waiting for what a cluster needs a moment for."""

import time
from collections.abc import Callable

PATIENCE_S = 60
# Errors that pass: leaders and coordinators that are being elected, are loading, or are busy.
PASSING = (3, 5, 6, 7, 9, 14, 15, 16, 19, 51, 74, 75, 78)


class CannotRun(Exception):
    """The check itself could not be done: exit code 2."""


class Failed(Exception):
    """The build did something that it should not: exit code 1."""


class NotYet(Failed):
    """A failure if it stays so."""


def patiently[T](attempt: Callable[[], T], seconds: float = PATIENCE_S) -> T:
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except NotYet:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def wait_for(condition: Callable[..., object], failure: str) -> None:
    def attempt() -> None:
        if not condition():
            raise NotYet(failure)

    patiently(attempt)


def judge(error: int, what: str) -> None:
    if error != 0:
        raise (NotYet if error in PASSING else Failed)(f"{what}: error {error}")
