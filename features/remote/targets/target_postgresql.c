/*
 * A table of PostgreSQL (libpq), which is made if it is not there: a row for each message, and none for a repeat.
 */
#include "common/base/mem.h"
#include "features/remote/library.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#include <libpq-fe.h>
#include <poll.h>

/* clang-format off */
#define FUNCTIONS(X)                                                                                                                 \
    X(PQconnectdbParams) X(PQstatus) X(PQerrorMessage) X(PQfinish) X(PQsetnonblocking) X(PQsetNoticeProcessor) X(PQescapeIdentifier) \
    X(PQfreemem) X(PQsendQueryParams) X(PQflush) X(PQsocket) X(PQconsumeInput) X(PQisBusy) X(PQgetResult) X(PQresultStatus)          \
    X(PQresultErrorMessage) X(PQgetisnull) X(PQntuples) X(PQclear) X(PQresultErrorField)
/* clang-format on */
LIBRARY(FUNCTIONS, LIBRARY_POSTGRESQL, NULL);

#define COLUMNS 5

struct link {
    const struct target_config *config;
    PGconn *connection;
    struct enc table;   /* quoted, terminated */
};

static enum errc failed(const char *text, struct error *e)
{
    return error_set(e, ERRC_UNAVAILABLE, "%.*s", (int)strcspn(text, "\n"), text);
}

/* The classes 22 (data exception) and 23 (constraint violation) of SQLSTATE are caused by a row. */
static enum errc result_failed(const PGresult *result, struct error *e)
{
    const char *state = lib.PQresultErrorField(result, PG_DIAG_SQLSTATE), *text = lib.PQresultErrorMessage(result);
    const bool is_of_row = state != NULL && (strncmp(state, "22", 2) == 0 || strncmp(state, "23", 2) == 0);
    return error_set(e, is_of_row ? ERRC_INVALID : ERRC_UNAVAILABLE, "%.*s", (int)strcspn(text, "\n"), text);
}

/* Until a result can be had without blocking. */
static enum errc result_await(struct link *link, uint64_t deadline_ns, struct error *e)
{
    for (;;) {
        int unsent = lib.PQflush(link->connection);
        if (unsent < 0 || lib.PQconsumeInput(link->connection) == 0) {
            return failed(lib.PQerrorMessage(link->connection), e);
        }
        if (unsent == 0 && lib.PQisBusy(link->connection) == 0) {
            return ERRC_OK;
        }
        struct pollfd watched = { .fd = lib.PQsocket(link->connection), .events = unsent > 0 ? POLLIN | POLLOUT : POLLIN };
        if (poll(&watched, 1, TARGET_STEP_MS) <= 0 && target_may_wait(link->config, deadline_ns, "the server", e) != ERRC_OK) {
            return e->code;
        }
    }
}

/* *ret_null: it gave a row that begins with NULL. */
static enum errc statement_run(struct link *link, const char *text, const char *const *values, size_t count, bool *ret_null,
                               struct error *e)
{
    uint64_t deadline_ns = target_deadline_ns(link->config);
    enum errc rc = lib.PQsendQueryParams(link->connection, text, (int)count, NULL, values, NULL, NULL, 0) != 0
                       ? ERRC_OK : failed(lib.PQerrorMessage(link->connection), e);
    PGresult *result;
    while (rc == ERRC_OK && (rc = result_await(link, deadline_ns, e)) == ERRC_OK && (result = lib.PQgetResult(link->connection)) != NULL) {
        ExecStatusType status = lib.PQresultStatus(result);
        rc = status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ? ERRC_OK : result_failed(result, e);
        *ret_null = lib.PQntuples(result) > 0 && lib.PQgetisnull(result, 0, 0) != 0;
        lib.PQclear(result);
    }
    return rc;
}

/* SCHEMA.NAME, or NAME. */
static enum errc table_quote(struct link *link, struct error *e)
{
    for (const char *name = target_config_text(link->config, "table", "cairn_events"); name != NULL;) {
        size_t len = strcspn(name, ".");
        char *quoted = lib.PQescapeIdentifier(link->connection, name, len);
        if (quoted == NULL) {
            return failed(lib.PQerrorMessage(link->connection), e);
        }
        enc_format(&link->table, "%s%s", quoted, name[len] != '\0' ? "." : "");
        lib.PQfreemem(quoted);
        name = name[len] != '\0' ? name + len + 1 : NULL;
    }
    enc_u8(&link->table, 0);
    return ERRC_OK;
}

/* Asked first: "IF NOT EXISTS" wants the right to make tables, too. */
static enum errc table_make(struct link *link, struct error *e)
{
    const char *table = (const char *)link->table.data;
    bool is_missing = false;
    enum errc rc = statement_run(link, "SELECT to_regclass($1)", &table, 1, &is_missing, e);
    if (rc == ERRC_OK && is_missing) {
        char *text =
            mem_format("CREATE TABLE IF NOT EXISTS %s (position bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, id text UNIQUE NOT NULL, "
                                "event text NOT NULL, bucket text NOT NULL, key text NOT NULL, message jsonb NOT NULL)", table);
        rc = statement_run(link, text, NULL, 0, &is_missing, e);
        mem_free(text);
    }
    return rc;
}

static void notice_drop(void *data, const char *text)
{
    (void)data;
    (void)text;
}

/*
 * A backend that waits for a lock does not notice that its client has gone, so it must give up before we do. This is a statement because
 * connection poolers refuse such an option at the start.
 */
static enum errc statement_timeout_set(struct link *link, struct error *e)
{
    char *text = mem_format("SET statement_timeout = %u", link->config->timeout_ms / 10 * 9);
    bool is_null;
    const enum errc rc = statement_run(link, text, NULL, 0, &is_null, e);
    mem_free(text);
    return rc;
}

/* With "prefer", libpq connects without TLS if the certificate is wrong. With "require", it verifies nothing if ca-file is missing. */
static const char *ssl_mode(const struct target_config *config)
{
    const char *mode = target_config_text(config, "sslmode", NULL);
    if (target_config_text(config, "ca-file", NULL) == NULL) {
        return mode;
    }
    const bool takes_any_name = mode != NULL && (strcmp(mode, "require") == 0 || strcmp(mode, "verify-ca") == 0);
    return takes_any_name ? "verify-ca" : "verify-full";
}

static enum errc config_check(const struct target_config *config, struct error *e)
{
    if (target_config_text(config, "ca-file", NULL) != NULL && strcmp(target_config_text(config, "sslmode", ""), "disable") == 0) {
        return error_set(e, ERRC_INVALID, "ca-file needs TLS: leave out either sslmode=disable or ca-file");
    }
    return ERRC_OK;
}

static PGconn *connection_make(const struct target_config *config)
{
    char *port = mem_format("%u", config->port != 0 ? config->port : 5432), *timeout = mem_format("%u", config->timeout_ms / 1000);
    const char *const names[] = { "host", "port", "dbname", "user", "password", "sslmode", "sslrootcert", "connect_timeout",
                                  "client_encoding",
                                  "application_name", NULL };
    const char *const values[] = { config->host,
                                   port,
                                   config->path,
                                   target_config_text(config, "user", NULL),
                                   target_config_text(config, "password", NULL),
                                   ssl_mode(config),
                                   target_config_text(config, "ca-file", NULL),
                                   timeout,
                                   "UTF8",
                                   "cairn",
                                   NULL };
    PGconn *connection = lib.PQconnectdbParams(names, values, 0);
    mem_free(port);
    mem_free(timeout);
    return connection;
}

static void link_close(void *data)
{
    struct link *link = data;
    lib.PQfinish(link->connection);
    enc_free(&link->table);
    mem_free(link);
}

static enum errc link_open(const struct target_config *config, void **ret_link, struct error *e)
{
    enum errc rc = library_load(&library, e);
    rc = rc == ERRC_OK ? target_address_check(config->forbidden, config->host, e) : rc;
    if (rc != ERRC_OK) {
        return rc;
    }
    struct link *link = mem_zalloc(sizeof(*link));
    *link = (struct link){ .config = config, .connection = connection_make(config) };
    if (lib.PQstatus(link->connection) != CONNECTION_OK || lib.PQsetnonblocking(link->connection, 1) != 0) {
        rc = failed(lib.PQerrorMessage(link->connection), e);
    }
    (void)lib.PQsetNoticeProcessor(link->connection, notice_drop, NULL);
    if (rc == ERRC_OK) {
        rc = statement_timeout_set(link, e);
    }
    rc = rc == ERRC_OK ? table_quote(link, e) : rc;
    rc = rc == ERRC_OK ? table_make(link, e) : rc;
    if (rc != ERRC_OK) {
        link_close(link);
        e->code = rc == ERRC_INVALID ? ERRC_UNAVAILABLE : rc; /* no message has been sent yet */
        return e->code;
    }
    *ret_link = link;
    return ERRC_OK;
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    const char *values[TARGET_RUN_MAX * COLUMNS];
    struct enc text = ENC_INIT;
    bool is_null;
    enc_format(&text, "INSERT INTO %s (id, event, bucket, key, message) VALUES ", (const char *)link->table.data);
    for (size_t i = 0, at = 0; i < count; i++, at += COLUMNS) {
        const char *const row[COLUMNS] = { messages[i].id, messages[i].event, messages[i].bucket, (const char *)messages[i].key.data,
                                           (const char *)messages[i].body.data };
        memcpy(values + at, row, sizeof(row));
        enc_format(&text, "%s($%zu,$%zu,$%zu,$%zu,$%zu)", i > 0 ? "," : "", at + 1, at + 2, at + 3, at + 4, at + 5);
    }
    enc_format(&text, " ON CONFLICT (id) DO NOTHING%c", '\0');
    enum errc rc = statement_run(link, (const char *)text.data, values, count * COLUMNS, &is_null, e);
    enc_free(&text);
    *ret_taken = rc == ERRC_OK ? count : 0;
    return rc;
}

const struct target_kind target_postgresql = {
    .name = "postgresql",
    .schemes = "postgresql|postgres",
    .example = "postgresql://HOST[:5432]/DATABASE",
    .needs_path = true,
    .settings = (const struct target_setting[]){ { .name = "table" },
                                                 { .name = "user" },
                                                 { .name = "password" },
                                                 { .name = "sslmode", .values = "disable|prefer|require|verify-ca|verify-full" },
                                                 { .name = "ca-file" },
                                                 { .name = NULL } },
    .refuses_whole_runs = true,
    .check = config_check,
    .open = link_open,
    .send = link_send,
    .close = link_close,
};
