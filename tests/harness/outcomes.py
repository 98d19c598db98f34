"""How a test fails or is skipped. Benchmarks use these too, so this module does not need pytest."""

# The limit of a wait for something that must happen. Only a hang reaches it, however busy the machine is.
HANG_SECONDS = 120


class Failure(Exception):
    """A test's finding."""


class Skip(Exception):
    """Why a test cannot be done here."""
