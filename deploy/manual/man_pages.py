#!/usr/bin/env python3
"""Makes the manual pages: fills the templates beside this script with the version, the date and the command table.

    man_pages.py MILLRACE SETTINGS TEMPLATE... FOLDER

MILLRACE is the program that is asked for its table (--help-json), SETTINGS is docs/settings.md. NAME.in becomes
FOLDER/NAME. The date is today's, or that of SOURCE_DATE_EPOCH.
"""
import json
import os
import re
import subprocess
import sys
import textwrap
import time
from typing import Any


def escape(text: str) -> str:
    """Text as roff prints it."""
    return text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("`", "\\(ga")


def prose(text: str) -> list[str]:
    """Lines of text: each sentence begins one, and none is a request."""
    lines = []
    for sentence in re.split(r"(?<=[.!?])\s+(?=[A-Z])", escape(text)):
        lines += textwrap.wrap(sentence, 72, break_long_words=False, break_on_hyphens=False)
    return ["\\&" + line if line.startswith(".") else line for line in lines]


def argument(text: str) -> str:
    """One argument of a macro, which is never taken for a macro itself."""
    return '"\\&' + escape(text).replace('"', "\\(dq") + '"'


def options(items: list[dict[str, Any]]) -> list[str]:
    if not items:
        return []
    lines = [".Bl -tag -width Ds"]
    for item in items:
        value = f" Ar {argument(item['value'])}" if item["value"] else ""
        letter = f"Fl {item['letter']}{value} , " if item["letter"] else ""
        lines += [f".It {letter}Fl \\-{escape(item['name'])}{value}", *prose(item["help"])]
    return [*lines, ".El"]


def examples(items: list[dict[str, str]]) -> list[str]:
    if not items:
        return []
    lines = [".Pp", "Examples:", ".Bl -tag -width Ds"]
    for item in items:
        lines += [f".It Li {argument('millrace ' + item['line'])}", *prose(item["meaning"])]
    return [*lines, ".El"]


def command(item: dict[str, Any]) -> list[str]:
    lines = [f".Ss {argument(item['name'])}", ".Nm", f".Cm {argument(item['name'])}"]
    if item["options"]:
        lines.append(".Op Ar options")
    if item["arguments"]:
        lines.append(f".Ar {argument(item['arguments'])}")
    lines += [".Pp", *prose(item["summary"] + ("" if item["summary"].endswith("?") else "."))]
    if item["details"]:
        lines += [".Pp", *prose(item["details"])]
    return lines + options(item["options"]) + examples(item["examples"])


def settings(path: str) -> list[str]:
    """The tables of the page, a section for each heading above one."""
    lines: list[str] = []
    heading = ""
    with open(path, encoding="utf-8") as file:
        for line in file:
            cells = [cell.strip().replace("`", "") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            if line.startswith("## "):
                heading = line[3:].strip()
            elif len(cells) == 4 and cells[0] == "Key":
                lines += [".El"] if lines else []
                lines += [f".Sh {argument(heading.upper())}", ".Bl -tag -width Ds"]
            elif len(cells) == 4 and not cells[0].startswith("---"):
                own = " Millrace's own." if "◆" in cells[0] else ""
                meaning = cells[3].replace("⟳ ", "")
                changeable = " Changeable." if meaning != cells[3] else ""
                lines += [f".It Ic {argument(cells[0].replace('◆', '').strip())}",
                          *prose(f"{meaning}{own}{changeable}"),
                          *prose(f"Default: {cells[1]}; {cells[2]}.")]
    return [*lines, ".El"]


def main() -> int:
    program, settings_page, *templates, folder = sys.argv[1:]
    table = json.loads(subprocess.run([program, "--help-json"], check=True, capture_output=True, text=True).stdout)
    version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[-1]
    day = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())))
    values = {
        "DATE": f"{time.strftime('%B', day)} {day.tm_mday}, {day.tm_year}",
        "VERSION": version,
        "SETTINGS": "\n".join(settings(settings_page)),
        "OPTIONS": "\n".join(options(table["global_options"])),
        "COMMANDS": "\n".join(line for item in table["commands"] for line in command(item)),
    }
    os.makedirs(folder, exist_ok=True)
    for template in templates:
        with open(template, encoding="utf-8") as file:
            text = re.sub(r"@([A-Z]+)@", lambda match: values[match[1]], file.read())
        path = os.path.join(folder, os.path.basename(template).removesuffix(".in"))
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
