#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Generates the pages about options and commands from server/config/option_rows.c and tools/cli/command/commands.def.

    tools/dev/option_pages.py                writes those that are kept in the repository
    tools/dev/option_pages.py --check        fails when they are not up to date (tools/dev/check/check_option_pages.py)
    tools/dev/option_pages.py --man FOLDER   writes the man pages there, from the templates in docs/man; the installation runs this

In Markdown the generated part stands between two marks; in deploy/debian/cairn.ini it is each section up to the next empty line, since
marks would be read by everybody who edits /etc/cairn/cairn.ini.
"""
import os
import re
import sys
import textwrap
from pathlib import Path
from typing import Callable, NamedTuple

from tools.dev.command_rows import ROOT, Command, Option, commands_read, records

BEGIN, END = "<!-- made by tools/dev/option_pages.py -->\n", "<!-- end of what tools/dev/option_pages.py makes -->\n"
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
    return [Row(*record) for record in records(PRINTER, SOURCES)]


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


def manual_command_options(options: list[Option]) -> list[str]:
    return [line for option in options for line in (".TP", *roff(option.label()), *roff(option.help))]


def manual_commands(commands: list[Command]) -> list[str]:
    lines = [".SH COMMON OPTIONS", *manual_command_options(commands[0].options)]
    for command in commands[1:]:
        if command.group:
            lines.append(f".SH {command.group.upper()}")
        if " " not in command.name:
            lines.append(f".SS {command.name}")
        title = f"cairn {command.name}"
        lines += [".PP", f".B {title}", *roff(" ".join(command.synopsis.removeprefix(title).split())), ".RS"]
        for index, block in enumerate(command.blocks()):
            lines += [".PP"] if index else []
            lines += [".nf", block.replace("-", "\\-"), ".fi"] if block[0] == " " else roff(block)
        lines += [*manual_command_options(command.options), ".RE"]
    return lines


def markdown_text(text: str) -> str:
    text = re.sub(r"'(cairn [^']*|[*_-])'|(?<!\S)(--[a-z][a-z0-9-]*|[a-z3]+://\S*\w|~/\S*\w)", lambda m: f"`{m[1] or m[2]}`", text)
    return re.sub(r"docs/(\S+\.md)", r"[docs/\1](../\1)", text)


def markdown_options(options: list[Option]) -> list[str]:
    return [*(f"- `{option.label()}`: {markdown_text(option.help)}" for option in options), ""] if options else []


def markdown_commands(commands: list[Command]) -> list[str]:
    index, lines = [""], ["", "## Common options", "", *markdown_options(commands[0].options)]
    for command in commands[1:]:
        if command.group:
            index.append(f"- **{command.group}:**")
            lines += [f"## {command.group}", ""]
        if " " not in command.name:
            index[-1] += f" [`{command.name}`](#cairn-{command.name})"
        lines += [f"{'####' if ' ' in command.name else '###'} cairn {command.name}", ""]
        if command.kind != "topic":
            lines += ["```text", command.synopsis, "```", ""]
        for block in command.blocks():
            lines += ["```text", textwrap.dedent(block), "```", ""] if block[0] == " " else [markdown_text(block), ""]
        lines += markdown_options(command.options)
    return index + lines


def between_marks(page: str, lines: list[str]) -> str:
    head, rest = page.split(BEGIN)
    return head + BEGIN + "".join(line + "\n" for line in lines) + END + rest.split(END)[1]


def example_file(page: str, rows: list[Row]) -> str:
    for section in ROLES:
        head, rest = page.split(f"\n[{section}]\n")
        body = "\n".join(example(rows, section)) + "\n"
        page = f"{head}\n[{section}]\n{body}" + "".join(rest.partition("\n\n")[1:])[1:]
    return page


def man_pages(rows: list[Row], commands: list[Command]) -> dict[str, str]:
    options = {command.name: manual_command_options(command.options) for command in commands}
    generated = {
        "cairn.1": manual_commands(commands),
        "cairn-apply.1": options["apply"],
        "cairn-bench.1": options["bench"],
        "cairn-server.1": manual_options(rows, ("server",)),
        "cairn-cluster.1": manual_options(rows, CLUSTER),
        "cairn-config.5": manual_keys(rows),
    }
    pages = {}
    for template in Path(ROOT, "docs/man").glob("*.in"):
        head, tail = template.read_text(encoding="utf-8").split("@OPTIONS@")
        pages[template.stem] = head + "\n".join(generated[template.stem]) + tail
    return pages


def main() -> None:
    rows, commands = rows_read(), commands_read()
    if sys.argv[1:2] == ["--man"]:
        folder = Path(sys.argv[2])
        folder.mkdir(exist_ok=True)
        for name, text in man_pages(rows, commands).items():
            (folder / name).write_text(text, encoding="utf-8")
        return
    pages: dict[str, Callable[[str], str]] = {
        "docs/reference/cli.md": lambda page: between_marks(page, markdown_commands(commands)),
        "docs/reference/configuration.md": lambda page: between_marks(page, table(rows)),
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
        sys.exit(f"{', '.join(stale)}: out of date: run tools/dev/option_pages.py")


main()
