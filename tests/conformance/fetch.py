"""Downloads the Java and Python clients ahead of the tests, so that ./check can compile meanwhile.

Whatever fails here is tried again, and reported, by the test that needs it."""
import contextlib
import os

import clients
from suite import BUILD, Failure, Skip

if __name__ == '__main__':
    os.makedirs(BUILD, exist_ok=True)
    with contextlib.suppress(Failure, Skip):
        clients.venv_python()
    for project in clients.SOURCES:
        with contextlib.suppress(Failure, Skip):
            clients.java_class_path(project)
