#include "tools/cli/command/command_completion.h"

#include "common/base/assert.h"
#include "tools/cli/command/command_functions.h"
#include "tools/cli/command/command_help.h"

#include <ctype.h>
#include <string.h>

/* COMP_WORDS would split HOST:PORT into three words. The dot keeps an empty last word. */
static const char bash_script[] = "_cairn() {\n"
                                  "    local words IFS=$' \\t\\n'\n"
                                  "    read -a words <<<\"${COMP_LINE:0:COMP_POINT}.\"\n"
                                  "    words[-1]=${words[-1]%.}\n"
                                  "    mapfile -t COMPREPLY < <(\"${1/#\\~/$HOME}\" __complete -- \"${words[@]:1}\" 2>/dev/null)\n"
                                  "    COMPREPLY=(\"${COMPREPLY[@]%%$'\\t'*}\")\n"
                                  "}\n"
                                  "complete -o default -F _cairn cairn\n";

/* It works both as a file in $fpath and when it is sourced. */
static const char zsh_script[] = "#compdef cairn\n"
                                 "_cairn() {\n"
                                 "    local -a found\n"
                                 "    found=(${(f)\"$(${~words[1]} __complete -- \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)\"})\n"
                                 "    found=(${found/$'\\t'/:})\n"
                                 "    if (( $#found )); then _describe cairn found; else _files; fi\n"
                                 "}\n"
                                 "if [[ $funcstack[1] == _cairn ]]; then _cairn \"$@\"; else compdef _cairn cairn; fi\n";

static const char fish_script[] = "function __cairn_complete\n"
                                  "    set -l typed (commandline -ct)\n"
                                  "    set -l words (commandline -opc) \"$typed\"\n"
                                  "    command -q -- $words[1]; or return 1\n"
                                  "    set -g __cairn_found ($words[1] __complete -- $words[2..-1] 2>/dev/null)\n"
                                  "    set -q __cairn_found[1]\n"
                                  "end\n"
                                  "complete -c cairn -f -n __cairn_complete -a '$__cairn_found'\n";

int completion_command(const struct command_call *call)
{
    static const char *const scripts[][2] = { { "bash", bash_script }, { "zsh", zsh_script }, { "fish", fish_script } };
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        if (strcmp(scripts[i][0], call->arguments[0]) == 0) {
            (void)fputs(scripts[i][1], stdout);
        }
    }
    return 0;
}

void completion_offer(const char *typed, struct slice candidate, const char *help)
{
    const struct slice summary = command_summary(help);
    if (slice_starts(candidate, slice_str(typed))) {
        (void)printf("%.*s\t%.*s\n", (int)candidate.len, (const char *)candidate.data, (int)summary.len, help);
    }
}

static void choices_offer(const char *typed, struct slice placeholder)
{
    if (placeholder.len == 0 || memchr(placeholder.data, '|', placeholder.len) == NULL) {
        return;
    }
    while (placeholder.len > 0) {
        const struct slice choice = command_list_take(&placeholder, '|');
        if (islower(choice.data[0]) && memchr(choice.data, ':', choice.len) == NULL) {
            completion_offer(typed, choice, "");
        }
    }
}

static void candidates_offer(const struct command_call *call, const char *previous, const char *typed)
{
    const struct command_option *pending = command_family_option_find(call->command, slice_str(previous));
    if (pending != NULL && pending->value[0] != '\0') {
        choices_offer(typed, slice_str(pending->value));
        return;
    }
    if (call->command->kind == COMMAND_KIND_PARSED) {
        choices_offer(typed, command_argument_at(call->command, call->argument_count).placeholder);
    }
    const struct command_option_list options = command_options_of(call->command);
    for (unsigned i = 0; typed[0] == '-' && i < options.count; i++) {
        completion_offer(typed, slice_str(options.items[i]->name), options.items[i]->help);
    }
    const bool has_program_options = call->command->kind == COMMAND_KIND_PROGRAM && !command_is(call, previous);
    if (call->argument_count > 0 || has_program_options) {
        return;
    }
    for (const struct command *child = NULL; (child = command_next_child(call->command, child)) != NULL;) {
        if ((child->flags & COMMAND_HIDDEN) == 0) {
            completion_offer(typed, slice_str(command_last_word(child)), child->help);
        }
    }
}

const struct command *completion_candidates_print(int count, char **words)
{
    ASSERT(count > 0);
    const char *typed = words[count - 1];
    const int skipped = count > 1 && strcmp(words[0], "help") == 0 && typed[0] != '-';
    struct command_call call;
    struct error e = ERROR_INIT;
    const enum errc rc = command_call_parse(&call, count - 1 - skipped, words + skipped, &e);
    (void)rc; /* an unfinished line is usually invalid, and the call still says how far it goes */
    const struct command *command = call.command;
    candidates_offer(&call, count > 1 ? words[count - 2] : "", typed);
    command_call_done(&call);
    return command;
}
