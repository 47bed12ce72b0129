/*
 * main - the one binary. It parses the command line against tools/cli/command/commands.def and calls the command's function.
 *
 * Exit status: 0 if the command succeeded, 1 if it failed, 2 if the command line is wrong.
 */
#include "common/base/mem.h"
#include "server/config/minio_line.h"
#include "server/config/option_rows.h"
#include "server/datadir/core_files.h"
#include "server/start/core_sizing.h"
#include "server/start/server_command.h"
#include "server/supervisor/supervisor_command.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/command/command_completion.h"
#include "tools/cli/command/command_help.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int help_run(int argc, char **argv);

/* In the order of command_table. */
static const struct {
    int (*parsed)(const struct command_call *call);
    int (*program)(int argc, char **argv);
} functions[] = {
#define TOPIC(...)                             { NULL, NULL },
#define COMMAND(words, pattern, function, ...) { function, NULL },
#define PROGRAM(words, pattern, function, ...) { NULL, function },
#include "tools/cli/command/commands.def"
};

/* The options of server roles are in a table of their own, which tools/cli cannot see. */
static void role_options_offer(enum server_command role, const char *typed)
{
    for (const struct option_row *row = option_rows; row->name != NULL; row++) {
        if (row->help != NULL && row->place != OPTION_FILE && (row->commands & role) != 0) {
            char *name = mem_format("--%s", row->name);
            completion_offer(typed, slice_str(name), row->help);
            mem_free(name);
        }
    }
}

int complete_command(const struct command_call *call)
{
    const char *typed = call->arguments[call->argument_count - 1];
    const struct command *command = completion_candidates_print((int)call->argument_count, call->arguments);
    for (unsigned role = SERVER_ALL; role <= SERVER_METADATA_REBUILD && typed[0] == '-'; role <<= 1) {
        if (strcmp(server_command_name(role), command->name) == 0) {
            role_options_offer(role, typed);
        }
    }
    return 0;
}

static int connection_prepare(struct command_call *call)
{
    const bool uses_s3 = (call->command->flags & COMMAND_S3) != 0; /* for other commands, --endpoint may name another service */
    const struct connection_options given = { .endpoint = uses_s3 ? command_value(call, "--endpoint") : NULL,
                                              .region = uses_s3 ? command_value(call, "--region") : NULL,
                                              .needs_endpoint = uses_s3,
                                              .admin = command_value(call, "--admin"),
                                              .profile = command_value(call, "--profile"),
                                              .ca_file = command_value(call, "--ca") };
    struct error e = ERROR_INIT;
    if (connection_resolve(&given, &call->connection, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    return (call->command->flags & COMMAND_KEYS_OPTIONAL) != 0 ? 0 : admin_keys_check(call);
}

static int program_run(const struct command_call *call)
{
    const int status = functions[call->command - command_table].program(call->argc - call->tail_at, call->argv + call->tail_at);
    if (status == 0 && strcmp(call->argv[call->argc - 1], "--help") == 0) {
        command_subcommands_print(call->command);
    }
    return status;
}

static int call_run(struct command_call *call)
{
    const struct command *command = call->command;
    if (call->help) {
        command_help_print(command);
        return 0;
    }
    if (command->kind == COMMAND_KIND_PROGRAM) {
        return program_run(call);
    }
    for (unsigned i = 0; i < call->given_count; i++) {
        if (call->given[i].is_tolerated) {
            (void)fprintf(stderr, "cairn: warning: %s does not apply to 'cairn %s'\n", call->given[i].option->name, command->name);
        }
    }
    const int status = (command->flags & COMMAND_LOCAL) != 0 ? 0 : connection_prepare(call);
    return status != 0 ? status : functions[command - command_table].parsed(call);
}

static int line_run(int argc, char **argv)
{
    struct command_call call;
    struct error e = ERROR_INIT;
    const int status = command_call_parse(&call, argc, argv, &e) == ERRC_OK ? call_run(&call) : admin_syntax_fail(&call, e.text);
    command_call_done(&call);
    return status;
}

/* 'help COMMAND' is 'COMMAND --help'. Options are dropped, since one could take --help as its value and let the command run. */
static int help_run(int argc, char **argv)
{
    static char help_option[] = "--help";
    if (argc < 2 || strcmp(argv[1], "help") == 0 || argv[1][0] == '-') {
        command_overview_print(stdout, argc > 1 && strcmp(argv[1], "--all") == 0);
        return 0;
    }
    char **words = mem_zalloc(((size_t)argc + 1) * sizeof(words[0]));
    int count = 0;
    for (int i = 1; i < argc && argv[i][0] != '-'; i++) {
        words[count++] = argv[i];
    }
    words[count++] = help_option;
    const int status = line_run(count, words);
    mem_free(words);
    return status;
}

int main(int argc, char **argv)
{
    (void)mallopt(M_ARENA_MAX, CORE_SIZING_ARENAS_MIN); /* each keeps what it once held; servers choose their own number */
    core_files_forbid();
    if (argc < 2) {
        command_overview_print(stderr, false);
        return EXIT_USAGE;
    }
    int count = 0;
    char **words = minio_line_arrange(argc, argv, &count);
    int status = line_run(count, words);
    mem_free(words);
    if (status == SERVER_AGAIN) { /* the program that has this name now, which may be a newer one */
        (void)execvp(argv[0], argv);
        perror("cairn: cannot begin again");
        return 1;
    }
    if (fflush(stdout) != 0 && status == 0) {
        perror("cairn: standard output");
        status = 1;
    }
    return status;
}
