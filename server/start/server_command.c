#include "server/start/server_command.h"

#include "common/base/buffer_idle.h"
#include "common/base/memory_limit.h"
#include "common/base/thread_shard.h"
#include "common/io/host_resources.h"
#include "common/io/log.h"
#include "common/io/thread_supply.h"
#include "server/config/environment.h"
#include "server/config/server_options.h"
#include "server/config/supervision.h"
#include "server/datadir/bucket_folders.h"
#include "server/datadir/dir_owner.h"
#include "server/server.h"
#include "server/start/certificate_watch.h"
#include "server/start/core_sizing.h"
#include "server/start/server_lifecycle.h"
#include "server/start/service_notify.h"
#include "server/start/start_watch.h"
#include "server/start/stop_watch.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#define EXIT_FAILED 1
#define EXIT_USAGE  2

#define BASE_THREADS   28u
#define DISK_THREADS   7u
#define BUFFER_IDLE_S  10
#define OPEN_FILES_MIN 64u /* libuv aborts if it cannot make its first descriptors */

/* Connections, segments and tables are all open files: take what the machine allows. */
static void file_limit_raise(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* refused: the old limit stays, and accept() copes */
    }
}

/* Before a second thread allocates, after which glibc ignores a new limit on arenas. */
static void cores_prepare(const struct server_options *options)
{
    const struct core_sizing sizing = core_sizing(host_resources(), options->threads);
    thread_shard_count_set(sizing.loop_count);
    (void)mallopt(M_ARENA_MAX, (int)sizing.arena_count); /* refused by other allocators */
}

static enum errc limits_prepare(const struct server_options *options, struct error *e)
{
    const struct host_resources host = host_resources();
    if (host.open_files < OPEN_FILES_MIN) {
        return error_set(e, ERRC_LIMIT, "the limit on open files is %u: raise it to at least %u (LimitNOFILE or ulimit -n)",
                         (unsigned)host.open_files, OPEN_FILES_MIN);
    }
    const unsigned needed_count = BASE_THREADS + DISK_THREADS * options->dir_count; /* otherwise healthy disks would count as failed */
    if (thread_supply_admit(needed_count, NULL, NULL, NULL) != ERRC_OK) {
        return error_set(e, ERRC_LIMIT, "cannot start the %u threads that it needs at least: " THREAD_SUPPLY_ADVICE, needed_count);
    }
    return thread_supply_start(host.tasks, THREAD_SUPPLY_PERIOD_MS, e);
}

/* All threads inherit the mask, so that only those who ask see these: start_watch.c, then signals_serve() below. */
static void signals_block(sigset_t *ret_set)
{
    (void)sigemptyset(ret_set);
    (void)sigaddset(ret_set, SIGTERM);
    (void)sigaddset(ret_set, SIGINT);
    (void)sigaddset(ret_set, SIGHUP);
    (void)sigaddset(ret_set, SERVER_AGAIN_SIGNAL);
    (void)pthread_sigmask(SIG_BLOCK, ret_set, NULL);
    struct sigaction ignore = { .sa_handler = SIG_IGN };
    (void)sigaction(SIGPIPE, &ignore, NULL);
}

/* Returns the signal that ends the process. Meanwhile it watches the certificate and frees idle buffers. */
static int signals_serve(struct server *server, const sigset_t *set, struct certificate_watch *certificate)
{
    int number = 0;
    time_t waited_s = 0;
    while (number <= 0 || number == SIGHUP) {
        const bool looks_again = certificate_watch_look(certificate, server, number == SIGHUP);
        const struct timespec pause = { .tv_sec = looks_again ? CERTIFICATE_LOOK_S : BUFFER_IDLE_S };
        number = sigtimedwait(set, NULL, &pause);
        waited_s += pause.tv_sec;
        if (waited_s >= BUFFER_IDLE_S) {
            buffer_idle_release();
            waited_s = 0;
        }
    }
    return number;
}

/* From start to stop; the options are good. */
static int serve(const struct server_options *options)
{
    sigset_t set;
    struct error e = ERROR_INIT;
    (void)umask(077); /* what RocksDB makes has no mode of our choice: names of objects stand in it */
    file_limit_raise();
    host_memory_override(options->memory_bytes);
    memory_limit_set(host_resources().memory_bytes);
    cores_prepare(options);
    signals_block(&set);
    struct server *server = NULL;
    struct start_watch watch;
    bool again = false;
    struct certificate_watch certificate;
    certificate_watch_init(&certificate, options);
    start_watch_begin(&watch, server_command_name(options->command));
    enum errc rc = limits_prepare(options, &e);
    if (rc == ERRC_OK) {
        rc = server_start(options, &server, &e);
    }
    start_watch_end(&watch);
    if (rc != ERRC_OK) {
        (void)fprintf(stderr, "cairn %s: %s", server_command_name(options->command), e.text);
        if (rc == ERRC_DENIED) {
            dir_owner_print(options->dirs, options->dir_count, stderr);
        }
        (void)fputc('\n', stderr);
        return EXIT_FAILED;
    }
    if ((options->command & SERVER_ONCE) == 0) {
        service_notify("READY=1");
        if (options->supervision != NULL) {
            atomic_store(&options->supervision->is_ready, true);
        }
        again = signals_serve(server, &set, &certificate) == SERVER_AGAIN_SIGNAL;
        service_notify(again ? "RELOADING=1" : "STOPPING=1"); /* after the second one systemd would wait for the end only */
    }
    struct stop_watch stop;
    stop_watch_begin(&stop, STOP_WATCH_MS);
    rc = server_stop(server, &stop);
    stop_watch_end(&stop);
    if (rc != ERRC_OK) {
        return EXIT_FAILED;
    }
    return again && options->supervision == NULL ? SERVER_AGAIN : 0;
}

/* A role process does not repeat its supervisor's warnings about the options. */
static enum errc options_read(enum server_command command, int argc, char **argv, struct server_options *ret_options, struct error *e)
{
    struct supervision *supervision = NULL;
    if (command == SERVER_ALL && supervision_inherit(&supervision, e) != ERRC_OK) {
        return e->code;
    }
    if (supervision == NULL) {
        return server_options_parse(command, argc, argv, ret_options, e);
    }
    log_set_level(LOG_LEVEL_ERROR);
    const enum errc rc = server_options_parse(command, argc, argv, ret_options, e);
    log_set_level(ret_options->minio.quiet ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
    log_set_process(server_command_name(supervision->command));
    supervision_apply(supervision, ret_options);
    return rc;
}

/* systemd does not try again after EXIT_USAGE, so that is not for a file or a name that may come later. */
static int refusal_status(const struct error *e)
{
    return e->code == ERRC_UNAVAILABLE ? EXIT_FAILED : EXIT_USAGE;
}

static int command_run(enum server_command command, int argc, char **argv, server_supervise *supervise)
{
    struct server_options options = { .command = command };
    struct error e = ERROR_INIT;
    const char *name = server_command_name(command);
    int status = 0;
    if (getenv(SUPERVISION_VARIABLE) == NULL && environment_load(&e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn %s: %s\n", name, e.text);
        return refusal_status(&e);
    }
    if (options_read(command, argc, argv, &options, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn %s: %s\nTry 'cairn %s --help'.\n", name, e.text, name);
        status = refusal_status(&e);
    } else if (options.help) {
        server_options_help(command);
    } else {
        if (options.minio.is_minio_start) {
            bucket_folders_enable();
        }
        status = options.command == SERVER_ALL && options.machines != NULL ? supervise(&options, argc, argv) : serve(&options);
    }
    server_options_close(&options);
    return status;
}

int server_command_run(int argc, char **argv, server_supervise *supervise)
{
    return command_run(SERVER_ALL, argc, argv, supervise);
}

int metadata_run(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "recover") == 0) {
        return command_run(SERVER_METADATA_RECOVER, argc - 1, argv + 1, NULL);
    }
    if (argc > 1 && strcmp(argv[1], "rebuild") == 0) {
        return command_run(SERVER_METADATA_REBUILD, argc - 1, argv + 1, NULL);
    }
    return command_run(SERVER_METADATA, argc, argv, NULL);
}

int storage_node_run(int argc, char **argv)
{
    return command_run(SERVER_STORAGE_NODE, argc, argv, NULL);
}

int gateway_run(int argc, char **argv)
{
    return command_run(SERVER_GATEWAY, argc, argv, NULL);
}

int cluster_run(int argc, char **argv)
{
    return command_run(SERVER_CLUSTER_INIT, argc - 1, argv + 1, NULL);
}
