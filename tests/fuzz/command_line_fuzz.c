/*
 * Fuzz target: a command line, with one word on each line of the input.
 *
 * It is either refused with a message, or the command gets all that its row in the table promises.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tools/cli/command/command_call.h"

#include <stdint.h>
#include <string.h>

#define WORDS_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void promises_check(const struct command_call *call)
{
    const unsigned count = call->argument_count;
    ASSERT(call->command->kind == COMMAND_KIND_PARSED && call->arguments[count] == NULL);
    ASSERT(!command_argument_at(call->command, count).is_required);
    ASSERT(count == 0 || command_argument_at(call->command, count - 1).placeholder.len > 0);
    const struct command_option_list options = command_options_of(call->command);
    for (unsigned i = 0; i < options.count; i++) {
        ASSERT(command_has(call, options.items[i]->name) || !options.items[i]->is_required);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = mem_strndup(len > 0 ? (const char *)data : "", len), *words[WORDS_MAX];
    int count = 0;
    for (char *rest = text; rest != NULL && *rest != '\0' && count < WORDS_MAX;) {
        words[count++] = strsep(&rest, "\n");
    }
    struct command_call call;
    struct error e = ERROR_INIT;
    if (command_call_parse(&call, count, words, &e) != ERRC_OK) {
        ASSERT(e.code == ERRC_INVALID && e.text[0] != '\0');
    } else if (!call.help && call.command->kind != COMMAND_KIND_PROGRAM) {
        promises_check(&call);
    }
    ASSERT(call.tail_at <= count);
    command_call_done(&call);
    mem_free(text);
    return 0;
}
