#include "server/supervisor/supervisor_command.h"

#include "common/base/mem.h"
#include "server/config/minio_restrictions.h"
#include "server/datadir/dir_owner.h"
#include "server/start/server_command.h"
#include "server/start/service_notify.h"
#include "server/supervisor/decisions/entry_plan.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_entry.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_rounds.h"
#include "server/supervisor/machine_self.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/peers/peer_service.h"
#include "server/supervisor/waiting_page.h"
#include "tools/cli/admin_run.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static sigset_t signal_set(void)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGHUP);
    (void)sigaddset(&set, SIGCHLD);
    return set;
}

static void *signals_main(void *data)
{
    struct supervisor *supervisor = data;
    const sigset_t set = signal_set();
    for (int number = 0; number != SIGTERM && number != SIGINT; number = sigwaitinfo(&set, NULL)) {
        if (number == SIGHUP) {
            role_signal(&supervisor->roles, CHILD_GATEWAY, SIGHUP);
        } else if (number == SIGCHLD) {
            supervisor_wake(supervisor);
        }
    }
    service_notify("STOPPING=1");
    roles_stop_and_exit(&supervisor->roles, 0);
}

/* The roles inherit the mask, so a signal that arrives before they wait for it is not lost. */
static enum errc signals_start(struct supervisor *supervisor, struct error *e)
{
    const sigset_t set = signal_set();
    pthread_t thread;
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
    (void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
    (void)sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
    const int problem = pthread_create(&thread, NULL, signals_main, supervisor);
    return problem == 0 ? ERRC_OK : error_set_sys(e, problem, "cannot start a thread");
}

static enum errc record_check(const struct supervisor *supervisor, struct error *e)
{
    const struct server_options *options = supervisor->options;
    const struct machine_record *record = &supervisor->state.record;
    if (entry_witness_check(&supervisor->facts, record, e) != ERRC_OK) {
        return e->code;
    }
    if (entry_is_needed(record)) {
        return cluster_id_is_zero(supervisor->facts.cluster) ? minio_restrictions_check(e) : ERRC_OK;
    }
    if (options->inits_cluster) {
        return error_set(e, ERRC_INVALID, "the directories already belong to a cluster: start it without --init");
    }
    if (options->zone[0] != '\0' && record->zone[0] == '\0') {
        return error_set(e, ERRC_INVALID, "this machine joined without a zone. To give it one, remove the machine and add it again");
    }
    if (options->zone[0] != '\0' && strcmp(record->zone, options->zone) != 0) {
        return error_set(e, ERRC_INVALID, "this machine joined in the zone '%s'. To change that, remove the machine and add it again",
                         record->zone);
    }
    return ERRC_OK;
}

/* Everything that can be refused without another machine. */
static enum errc machine_prepare(struct supervisor *supervisor, struct error *e)
{
    if (signals_start(supervisor, e) != ERRC_OK || waiting_for(supervisor, machine_keys_prepare, e) != ERRC_OK) {
        return e->code;
    }
    service_notify("READY=1"); /* `systemctl start` must return, so that the operator can go on to the next machine */
    if (machine_self_find(supervisor, e) != ERRC_OK || machine_self_probe(supervisor, e) != ERRC_OK ||
        machine_dirs_open(supervisor, e) != ERRC_OK || machine_voter_open(supervisor, e) != ERRC_OK ||
        record_check(supervisor, e) != ERRC_OK || waiting_for(supervisor, machine_keys_file_read, e) != ERRC_OK ||
        peer_tls_create(&supervisor->tls, e) != ERRC_OK) {
        return e->code;
    }
    machine_entry_announce(supervisor);
    return peer_service_start(supervisor, e);
}

/* Returns only after a failure. No role is running yet. */
static enum errc program_restart(const struct supervisor *supervisor, struct error *e)
{
    char **argv = mem_zalloc(((size_t)supervisor->roles.argc + 2) * sizeof(*argv));
    argv[0] = program_invocation_name;
    memcpy(argv + 1, supervisor->roles.argv, (size_t)supervisor->roles.argc * sizeof(*argv));
    (void)execvp(argv[0], argv);
    const enum errc rc = error_set_sys(e, errno, "the directories have changed, and the program cannot start again");
    mem_free(argv);
    return rc;
}

static enum errc machine_run(struct supervisor *supervisor, struct error *e)
{
    if (machine_prepare(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = entry_is_needed(&supervisor->state.record) ? machine_entry_run(supervisor, e) : machine_keys_unlock(supervisor, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_WOULD_BLOCK ? program_restart(supervisor, e) : rc;
    }
    if (supervisor->options->inits_cluster) {
        (void)printf("Created a cluster of one machine. Start it with the same command, without --init.\n");
        (void)fflush(stdout);
        return ERRC_OK;
    }
    return machine_rounds_run(supervisor, e);
}

static int supervise(struct server_options *options, int argc, char **argv)
{
    static struct supervisor supervisor; /* other threads use it until the process ends */
    struct error e = ERROR_INIT;
    (void)umask(077);
    supervisor_init(&supervisor, options, argc, argv);
    const enum errc rc = machine_run(&supervisor, &e);
    if (rc == ERRC_OK) {
        roles_stop_and_exit(&supervisor.roles, 0);
    }
    (void)fprintf(stderr, "cairn server: %s", e.text);
    if (rc == ERRC_DENIED) {
        const char *dirs[MACHINE_DIRS_MAX];
        memcpy(dirs, options->dirs, options->dir_count * sizeof(dirs[0]));
        memcpy(dirs + options->dir_count, options->metadata_dirs, options->metadata_dir_count * sizeof(dirs[0]));
        dir_owner_print(dirs, options->dir_count + options->metadata_dir_count, stderr);
        if (cluster_id_is_zero(supervisor.facts.cluster)) {
            (void)fputs(". If a disk belongs there, mount it instead", stderr);
        }
    }
    (void)fputc('\n', stderr);
    roles_stop_and_exit(&supervisor.roles, rc == ERRC_INVALID ? EXIT_USAGE : EXIT_FAILED);
}

int server_run(int argc, char **argv)
{
    return server_command_run(argc, argv, supervise);
}
