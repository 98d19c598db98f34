"""Starts and watches the servers of the process tests, and runs those tests under pytest: see README.md."""
