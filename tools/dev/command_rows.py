"""Reads the command table (tools/cli/command/commands.def) by compiling a small program that prints it. Nothing else has to be built."""
import os
import re
import subprocess
import tempfile
from typing import NamedTuple

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SOURCES = ("tools/cli/command/command_table.c", "tools/cli/command/command_help.c", "common/base/assert.c")
PRINTER = r"""
#include "tools/cli/command/command_help.h"
int main(void)
{
    for (const struct command *row = command_table; row->name != NULL; row++) {
        if ((row->flags & COMMAND_HIDDEN) != 0) {
            continue;
        }
        command_synopsis_print(stdout, "", row);
        printf("\037%s\037%s\037%d\037%s\037%s", row->name, row->arguments, row->kind, row->group != NULL ? row->group : "", row->help);
        for (const struct command_option *option = row->options; option != NULL && option->name != NULL; option++) {
            const char *letter = option->alias != NULL && option->alias[1] != '-' ? option->alias : "";
            printf("\037%s\035%s\035%s\035%s", option->name, letter, option->value, option->help);
        }
        printf("\036");
    }
    return 0;
}
"""
KINDS = ("topic", "parsed", "program")  # enum command_kind


class Option(NamedTuple):
    name: str
    letter: str
    value: str
    help: str

    def label(self) -> str:
        return f"{self.name}{self.letter and ', '}{self.letter} {self.value}".strip()


class Command(NamedTuple):
    synopsis: str
    name: str
    arguments: str
    kind: str
    group: str
    help: str
    options: list[Option]

    def blocks(self) -> list[str]:
        """The paragraphs of the help. A block that begins with a space consists of verbatim lines."""
        return re.findall(r"^  .*(?:\n  .*)*|^.+", self.help, re.MULTILINE)


def records(printer: str, sources: tuple[str, ...]) -> list[list[str]]:
    """Compiles and runs a C program, and splits its output at ASCII record and unit separators."""
    with tempfile.TemporaryDirectory() as folder:
        program = os.path.join(folder, "rows")
        subprocess.run(["cc", "-std=c2x", "-D_GNU_SOURCE", "-I", ROOT, "-o", program, "-x", "c", "-", *sources], input=printer, text=True,
                       cwd=ROOT, check=True)
        printed = subprocess.run([program], capture_output=True, text=True, check=True).stdout
    return [row.split("\037") for row in printed.split("\036")[:-1]]


def commands_read() -> list[Command]:
    """The first row is `cairn` itself, with the common options."""
    return [Command(synopsis.strip(), name, arguments, KINDS[int(kind)], group, text, [Option(*option.split("\035")) for option in options])
            for synopsis, name, arguments, kind, group, text, *options in records(PRINTER, SOURCES)]
