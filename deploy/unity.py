#!/usr/bin/env python3
"""Groups the C files of each library into few translation units, for quick_build.cmake.

    deploy/unity.py ROOT LIBRARIES OUTPUT

LIBRARIES has a line for each library: its target and its source files, separated by semicolons. OUTPUT becomes a CMake
script that sets the property UNITY_GROUP. Two files share a unit only if neither defines a private name that would
change the meaning of the other, so authors need not keep static names unique within a folder. The names are found by
their position: the house style begins every declaration at file scope in the first column.
"""
import dataclasses
import functools
import pathlib
import re
import sys

# Comments, strings, characters, and the one specifier that has parentheses.
IGNORED = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|_Alignas\([^)]*\)""", re.DOTALL)
INCLUDE = re.compile(r'\n#include "([^"]+)"')
MACRO = re.compile(r"\n#define (\w+)")
FUNCTION_OR_VARIABLE = re.compile(r"\n(?=[a-z])(?:\w+[\s*]+)*(\w+) ?[(\[=;]")
# A declaration of several variables, such as `static int first, count;`.
DECLARATORS = re.compile(r"\n[a-z][\w *]*[\w\]](?:, [\w*\[\]]+)+;")
TAGS = [re.compile(keyword + r" (\w+) \{") for keyword in ("struct", "union", "enum")]
ENUMERATORS = re.compile(r"\nenum(?: \w+)? \{([^}]*)")
# A macro in the first column may define anything that it names.
MACRO_CALL = re.compile(r"\n[A-Z_]+\((\w+)")
SEPARATORS = {code: " " for code in range(128) if not chr(code).isalnum() and chr(code) != "_"}


@dataclasses.dataclass
class Names:
    """The identifiers of one file, or of a unit of several."""

    defined: set[str]  # declared at file scope, including macros
    macros: set[str]
    used: set[str]
    included: set[str]  # declared by the project's headers that are included, directly or not

    def private(self) -> set[str]:
        return self.defined - self.included

    def disturbs(self, other: Names) -> bool:
        private = self.private()
        return not (private.isdisjoint(other.defined) and private.isdisjoint(other.included)
                    and self.macros.isdisjoint(other.used))

    def merged(self, other: Names) -> Names:
        return Names(self.defined | other.defined, self.macros | other.macros, self.used | other.used,
                     self.included | other.included)


@functools.cache
def read_names(root: pathlib.Path, name: str) -> Names:
    """`name` is absolute or relative to `root`."""
    if not (root / name).exists():  # a generated header, whose names all begin with that of its message
        return Names(set(), set(), set(), set())
    text = "\n" + (root / name).read_text(encoding="utf-8")
    code = IGNORED.sub(" ", text)
    macros = set(MACRO.findall(code))
    defined = macros.union(*(pattern.findall(code) for pattern in (FUNCTION_OR_VARIABLE, MACRO_CALL, *TAGS)))
    for declaration in DECLARATORS.findall(code):
        defined.update(re.findall(r"(\w+)(?:\[\w*\])?[,;]", declaration))
    for enumerators in ENUMERATORS.findall(code):
        defined.update(re.findall(r"(?:^|,)\s*(\w+)", enumerators))
    included: set[str] = set()
    for include in INCLUDE.findall(text):
        header = read_names(root, include)
        included.update(header.defined, header.included)
    return Names(defined, macros, set(code.translate(SEPARATORS).split()), included)


def group(root: pathlib.Path, files: list[str]) -> list[list[str]]:
    """Puts each file into the first unit that it fits."""
    members: list[list[str]] = []
    units: list[Names] = []
    for file in files:
        names = read_names(root, file)
        for index, unit in enumerate(units):
            if not names.disturbs(unit) and not unit.disturbs(names):
                members[index].append(file)
                units[index] = unit.merged(names)
                break
        else:
            members.append([file])
            units.append(names)
    return members


def main(root: pathlib.Path, libraries: pathlib.Path, output: pathlib.Path) -> None:
    lines = []
    for line in libraries.read_text(encoding="utf-8").splitlines():
        target, *sources = line.split(";")
        for number, files in enumerate(group(root, sources)):
            if len(files) > 1:
                quoted = " ".join(f"[[{file}]]" for file in files)
                lines.append(f"set_source_files_properties({quoted} TARGET_DIRECTORY {target} "
                             f"PROPERTIES UNITY_GROUP {number + 1})\n")
    output.write_text("".join(lines), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*map(pathlib.Path, sys.argv[1:]))
