#!/usr/bin/env python3
"""Writes what the pages say of options, out of the table that parses them (server/config/option_rows.c).

    tools/option_pages.py           writes them
    tools/option_pages.py --check   fails when they are not up to date (tools/check/check_option_pages.py)

In the manual and docs/reference/configuration.md it stands between two marks; in deploy/debian/cairn.ini it is each section up to the next
empty line, since marks would be read by everybody who edits /etc/cairn/cairn.ini.
"""
import os
import re
import subprocess
import sys
import tempfile
import textwrap
from typing import Callable, NamedTuple

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BEGIN, END = "made by tools/option_pages.py", "end of what tools/option_pages.py makes"
ROLES = ("server", "metadata", "storage-node", "gateway")
CLUSTER = ("cluster init", "metadata", "storage-node", "gateway")

# The rows as a program of their own prints them: nothing else has to be built, and `cairn` needs no verb for it.
SOURCES = ("server/config/option_rows.c", "server/config/server_options_help.c", "common/base/assert.c")
PRINTER = r"""
#include "server/config/option_rows.h"
#include <stdio.h>
#define TEXT(text) ((text) != NULL ? (text) : "")
int main(void)
{
    for (const struct option_row *row = option_rows; row->name != NULL; row++) {
        char help[OPTION_HELP_BYTES];
        if (row->help == NULL) {
            continue;
        }
        option_row_help(row, help);
        printf("%s\037%s\037%d\037%s\037%s\037%s\037%s\037", row->name, TEXT(row->argument), row->place, TEXT(row->initial), help,
               TEXT(row->more), TEXT(row->example));
        for (unsigned command = SERVER_ALL; command <= SERVER_METADATA_REBUILD; command <<= 1) {
            printf("%s,", (row->commands & command) != 0 ? server_command_name(command) : "");
        }
        printf("\036");
    }
    return 0;
}
"""
COMMAND_LINE, FILE = "1", "2"  # enum option_place


class Row(NamedTuple):
    """One option; texts that it does not have are empty."""
    name: str
    argument: str
    place: str
    initial: str
    help: str
    more: str
    example: str
    commands: str

    def of(self, commands: tuple[str, ...]) -> list[str]:
        """Which of these take it."""
        return [command for command in commands if command in self.commands.split(",")]

    def sections(self) -> list[str]:
        """Of the configuration file; `cairn cluster init` reads that of the voters."""
        return self.of(ROLES) or ["metadata"]

    def text(self) -> str:
        """Its help as a sentence."""
        return self.help[0].upper() + self.help[1:] + "."

    def whole_text(self) -> str:
        return f"{self.text()} {self.more}".rstrip()

    def key_text(self, text: str) -> str:
        """Of a key: a section serves one role, but for this."""
        return text if self.of(ROLES) else text + " Used by 'cairn cluster init' only."


def rows_read() -> list[Row]:
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "rows")
        subprocess.run(["cc", "-std=c11", "-D_GNU_SOURCE", "-I", ROOT, "-o", program, "-x", "c", "-", *SOURCES], input=PRINTER, text=True,
                       cwd=ROOT, check=True)
        printed = subprocess.run([program], capture_output=True, text=True, check=True).stdout
    return [Row(*row.split("\037")) for row in printed.split("\036")[:-1]]


def roff(text: str) -> list[str]:
    """Lines of a manual page; options are bold, and no line begins with what would be a request."""
    text = re.sub(r"(?<!\S)--[a-z][a-z0-9-]*", lambda match: "\\fB" + match[0].replace("-", "\\-") + "\\fR", text.replace("\\", "\\e"))
    lines = textwrap.wrap(text, 130, break_long_words=False, break_on_hyphens=False)
    return ["\\&" + line if line[0] in ".'" else line for line in lines]


def manual_options(rows: list[Row], commands: tuple[str, ...]) -> list[str]:
    """The section OPTIONS; where not all of the page's commands take one, it says which."""
    lines = []
    for row in rows:
        takers = row.of(commands)
        if takers and row.place != FILE:
            name = "\\-\\-" + row.name.replace("-", "\\-")
            lines += [".TP", f'.BI {name} " {row.argument}"' if row.argument else f".B {name}"]
            lines += roff(("" if len(takers) == len(commands) else f"({', '.join(takers)}) ") + row.whole_text())
    return lines


def keys(rows: list[Row]) -> list[Row]:
    return [row for row in rows if row.place != COMMAND_LINE]


def manual_keys(rows: list[Row]) -> list[str]:
    lines = []
    for row in keys(rows):
        name = row.name.replace("-", "\\-")
        lines += [".TP", f'.BI "{name} = " "{row.argument or "yes|no"}"']
        lines += roff(f"[{'], ['.join(row.sections())}] {row.key_text(row.whole_text())}")
    return lines


def table(rows: list[Row]) -> list[str]:
    lines = ["", "| key | value | sections | what it says |", "|---|---|---|---|"]
    for row in keys(rows):
        cells = [f"`{row.name}`", f"`{row.argument or 'yes|no'}`", ", ".join(row.sections()), row.key_text(row.whole_text())]
        lines.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |")
    return lines + [""]


def example(rows: list[Row], section: str) -> list[str]:
    """Each key of a section, commented out, with its default or an example."""
    lines = []
    for row in keys(rows):
        if section in row.sections():
            default = row.initial or ("" if row.argument else "no")
            text = row.key_text(row.text()) + ("" if default else " Example:")
            lines += textwrap.wrap(text, 125, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False)
            lines.append(f"#{row.name} = {default or row.example.replace('{role}', section)}")
    return lines


def between_marks(page: str, comment: str, lines: list[str]) -> str:
    begin, end = comment.format(BEGIN) + "\n", comment.format(END) + "\n"
    head, rest = page.split(begin)
    return head + begin + "".join(line + "\n" for line in lines) + end + rest.split(end)[1]


def example_file(page: str, rows: list[Row]) -> str:
    for section in ROLES:
        head, rest = page.split(f"\n[{section}]\n")
        body = "\n".join(example(rows, section)) + "\n"
        page = f"{head}\n[{section}]\n{body}" + "".join(rest.partition("\n\n")[1:])[1:]
    return page


def main() -> None:
    rows = rows_read()
    manual, markdown = '.\\" {}', "<!-- {} -->"
    pages: dict[str, Callable[[str], str]] = {
        "docs/man/cairn-server.1": lambda page: between_marks(page, manual, manual_options(rows, ("server",))),
        "docs/man/cairn-cluster.1": lambda page: between_marks(page, manual, manual_options(rows, CLUSTER)),
        "docs/man/cairn-config.5": lambda page: between_marks(page, manual, manual_keys(rows)),
        "docs/reference/configuration.md": lambda page: between_marks(page, markdown, table(rows)),
        "deploy/debian/cairn.ini": lambda page: example_file(page, rows),
    }
    stale = []
    for path, make in pages.items():
        full = os.path.join(ROOT, path)
        with open(full, encoding="utf-8") as file:
            page = file.read()
        wanted = make(page)
        if wanted != page:
            stale.append(path)
        if wanted != page and "--check" not in sys.argv:
            with open(full, "w", encoding="utf-8") as file:
                file.write(wanted)
    if stale and "--check" in sys.argv:
        sys.exit(f"{', '.join(stale)}: not what server/config/option_rows.c says: run tools/option_pages.py")


main()
