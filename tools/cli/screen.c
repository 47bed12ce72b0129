#include "tools/cli/screen.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#define ELLIPSIS             "..."
#define CONTINUATION_COLUMNS 2 /* a backslash, after a space or a closing quote */

unsigned screen_columns(void)
{
    const char *variable = getenv("COLUMNS");
    unsigned long columns = variable != NULL ? strtoul(variable, NULL, 10) : 0;
    struct winsize size;
    if (columns == 0 && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) {
        columns = size.ws_col;
    }
    return columns == 0 ? SCREEN_COLUMNS_MAX : (unsigned)MAX(SCREEN_COLUMNS_MIN, MIN(columns, SCREEN_COLUMNS_MAX));
}

/* All wide characters take three or four bytes. Counting those as wide needs no locale, and only makes some lines short. */
static unsigned byte_columns(char byte)
{
    if (((uint8_t)byte & 0xc0) == 0x80) {
        return 0;
    }
    return (uint8_t)byte >= 0xe0 ? 2 : 1;
}

/* How many bytes of the text fit. It never splits a character. */
static size_t fitting_bytes(const char *text, unsigned columns)
{
    size_t len = 0;
    for (unsigned used = 0; text[len] != '\0' && used + byte_columns(text[len]) <= columns; len++) {
        used += byte_columns(text[len]);
    }
    return len;
}

static size_t line_bytes(const char *text, unsigned columns)
{
    const size_t len = fitting_bytes(text, columns);
    const char *space = text[len] != '\0' ? memrchr(text, ' ', len + 1) : NULL;
    return space != NULL && space > text ? (size_t)(space - text) : len;
}

void screen_paragraph(struct screen *screen, const char *label, unsigned indent, unsigned lines_max, const char *format, ...)
{
    ASSERT(MAX(strlen(label), indent) <= SCREEN_COLUMNS_MIN / 2);
    char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    const int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    ASSERT(len >= 0);
    int margin = (int)strlen(label);
    const char *rest = text;
    for (unsigned left = MIN(lines_max, screen->lines_left); left > 0 && *rest != '\0'; left--) {
        const unsigned columns = screen->columns - (unsigned)margin;
        const bool is_cut = left == 1 && rest[fitting_bytes(rest, columns)] != '\0';
        const size_t taken = is_cut ? fitting_bytes(rest, columns - (unsigned)strlen(ELLIPSIS)) : line_bytes(rest, columns);
        enc_format(&screen->text, "%*s%.*s%s\n", margin, rest == text ? label : "", (int)taken, rest, is_cut ? ELLIPSIS : "");
        screen->lines_left--;
        rest += taken + strspn(rest + taken, " ");
        margin = (int)indent;
    }
    free(text);
}

/* Where a line of a command ends. */
struct command_break {
    size_t len;
    bool is_between_words, is_in_quotes;
};

static struct command_break break_find(const char *text, unsigned columns, bool is_in_quotes)
{
    struct command_break between_words = { 0 }, anywhere = { 0 };
    const size_t len = fitting_bytes(text, columns);
    bool is_escaped = false;
    for (size_t at = 0; at <= len && text[at] != '\0'; at++) {
        if (!is_escaped && byte_columns(text[at]) > 0) {
            anywhere = (struct command_break){ at, false, is_in_quotes };
        }
        if (!is_escaped && !is_in_quotes && text[at] == ' ') {
            between_words = (struct command_break){ at, true, false };
        }
        is_in_quotes = is_in_quotes != (!is_escaped && text[at] == '\'');
        is_escaped = !is_escaped && !is_in_quotes && text[at] == '\\';
    }
    return between_words.is_between_words ? between_words : anywhere;
}

/* Returns the number of lines. The rest of a split word cannot be indented, and a quote is closed and opened again. */
static unsigned command_wrap(struct enc *out, const char *rest, unsigned columns, unsigned indent)
{
    struct command_break last = { .is_between_words = true };
    for (unsigned line_count = 1;; line_count++) {
        const unsigned margin = last.is_between_words ? indent + (line_count > 1 ? 2 : 0) : 0;
        const unsigned room = columns - margin - last.is_in_quotes;
        enc_format(out, "%*s%s", (int)margin, "", last.is_in_quotes ? "'" : "");
        if (rest[fitting_bytes(rest, room)] == '\0') {
            enc_format(out, "%s\n", rest);
            return line_count;
        }
        last = break_find(rest, room - CONTINUATION_COLUMNS, last.is_in_quotes);
        enc_format(out, "%.*s%s%s\\\n", (int)last.len, rest, last.is_in_quotes ? "'" : "", last.is_between_words ? " " : "");
        rest += last.len + last.is_between_words;
    }
}

bool screen_command(struct screen *screen, unsigned indent, unsigned lines_max, const char *command)
{
    struct enc lines = ENC_INIT;
    const unsigned line_count = command_wrap(&lines, command, screen->columns, indent);
    const bool fits = line_count <= MIN(lines_max, screen->lines_left);
    if (fits) {
        enc_raw(&screen->text, lines.data, lines.len);
        screen->lines_left -= line_count;
    }
    enc_free(&lines);
    return fits;
}

bool screen_section(struct screen *screen, unsigned line_count)
{
    if (screen->lines_left <= line_count) {
        return false;
    }
    enc_u8(&screen->text, '\n');
    screen->lines_left--;
    return true;
}
