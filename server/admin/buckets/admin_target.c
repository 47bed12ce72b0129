/* All targets are one setting, all remotes another. Each is read, changed and written in one job of admin_jobs. Gateways look at them each
 * second. */
#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/journal/courier.h"
#include "features/remote/pool/local_source.h"
#include "features/remote/pool/remote_config.h"
#include "features/remote/targets/target_kind.h"
#include "features/replication/bucket/replicator.h"
#include "features/service/json_set.h"
#include "gateway/events/change_json.h"
#include "gateway/events/target_list.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/buckets/outbound_settings.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/buckets/remote_settings.h"
#include "server/admin/migration/migration_view.h"
#include "server/admin/security/account_sets.h"
#include "server/cluster/roles/server_journal.h"
#include "server/server.h"

struct book {
    const struct trade *trade;
    const char *noun;
    const char *use;     /* by a bucket, and how to end that */
    uint64_t ids_from;
};

static const struct book of_targets = { &courier_trade, "target", "sends events to it: put a notification configuration without it first",
                                        0 };
static const struct book of_remotes = { &replicator_trade, "remote",
                                        "is replicated to it: first put a replication configuration without it, or run 'cairn site remove'",
                                        REMOTE_IDS_FROM };

struct targets {
    const struct book *book;
    struct server *server;
    struct meta_call call; /* that the list borrows */
    struct target_list list;
    struct target *meant; /* by the body */
    bool is_forced;       /* its removal */
};

/* To be ended in any case. The list has room for one more. */
static unsigned targets_get(struct server *server, const struct book *book, struct targets *ret, struct error *e)
{
    struct target_list stored = { .count = 0 };
    *ret = (struct targets){ .book = book, .server = server };
    unsigned status = http_status_of(meta_call_setting(&server->context, &ret->call, book->trade->setting, e));
    if (status == 200 && target_list_decode(ret->call.op.setting.value, &ret->call.arena, &stored) != ERRC_OK) {
        return identity_fail(e, 500, "the list of %ss cannot be read", book->noun);
    }
    ret->list = (struct target_list){ stored.ids_given > 0 ? stored.ids_given : book->ids_from, stored.count,
                                      mem_alloc((stored.count + 1) * sizeof(*stored.targets)) };
    for (uint32_t i = 0; i < stored.count; i++) {
        ret->list.targets[i] = stored.targets[i];
    }
    return status;
}

static unsigned targets_get_meant(const struct admin_query *query, const struct book *book, struct targets *ret, struct error *e)
{
    const char *name = identity_body_text(query, "name");
    unsigned status = targets_get(query->server, book, ret, e);
    ret->meant = target_list_find(&ret->list, slice_str(name));
    return status != 200 || ret->meant != NULL ? status
           : identity_fail(e, 404, "there is no %s '%.64s': see 'cairn %s list'", book->noun, name, book->noun);
}

static unsigned targets_put(const struct targets *targets, struct error *e)
{
    struct enc value = ENC_INIT;
    target_list_encode(&value, &targets->list);
    unsigned status = journal_setting_put(targets->server, targets->book->trade->setting, enc_slice(&value), e);
    enc_free(&value);
    return status;
}

static unsigned targets_end(struct targets *targets, unsigned status)
{
    mem_free(targets->list.targets);
    meta_call_end(&targets->call);
    return status;
}

static bool is_audits(const struct targets *targets, struct slice name)
{
    const char *audit_target = targets->server->options.audit_target;
    return targets->book == &of_targets && audit_target != NULL && slice_equal_str(name, audit_target);
}

static json_t *target_json(const struct targets *targets, const struct target *target)
{
    const int len = (int)target->name.len;
    const char *name = (const char *)target->name.data;
    json_t *arn = targets->book == &of_remotes ? json_sprintf("arn:cairn:replication::%.*s:BUCKET", len, name)
                                               : json_sprintf("arn:cairn:sqs:%s:%.*s:%.*s", targets->server->options.region, len, name,
                                                              (int)target->kind.len, (const char *)target->kind.data);
    const struct slice accounts = is_audits(targets, target->name) ? targets->server->context.root->account.canonical_id : target->accounts;
    return json_pack("{s:o,s:o,s:o,s:o,s:I,s:o,s:o*,s:o*}", "name", identity_text_json(target->name), "kind",
                     identity_text_json(target->kind), "url", identity_text_json(target->place), "arn", arn, "tests_asked",
                     (json_int_t)target->tests, "accounts", account_set_json(targets->server, accounts), "default",
                     targets->book == &of_remotes ? json_boolean(target->is_default) : NULL, "settings",
                     targets->book == &of_remotes ? remote_settings_json(&targets->server->context, target) : NULL);
}

/* NULL: it is the reader of none of them. */
static const struct target *reader_target(const struct targets *targets, const struct meta_reader_row *row)
{
    struct slice name;
    uint64_t place;
    return targets->book->trade->reads(row, &name, &place) ? target_list_find(&targets->list, name) : NULL;
}

/* ---- list ---- */

static json_t *text_or_null(const char *text)
{
    return text[0] != '\0' ? json_string(text) : json_null();
}

static void record_show(const struct duty_record *record, json_t *json)
{
    (void)json_object_set_new(json, "gateway", text_or_null(record->is_held ? record->holder_name : ""));
    json_number_set(json, "delivered", record->delivered);
    (void)json_object_set_new(json, "last_delivered", identity_time_json(record->delivered_ms));
    json_number_set(json, "passed_over", record->passed_over);
    (void)json_object_set_new(json, "failing_since", identity_time_json(record->failing_ms));
    (void)json_object_set_new(json, "error", text_or_null(record->problem));
    json_number_set(json, "tests_made", record->tests);
    (void)json_object_set_new(json, "test_error", text_or_null(record->test_problem));
}

static unsigned rows_make(const struct targets *targets, json_t *rows, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_DUTY };
    META_CALL(call);
    unsigned status = targets->list.count > 0 ? http_status_of(meta_call_query(&targets->server->context, &call, &query, e)) : 200;
    for (uint32_t i = 0; status == 200 && i < targets->list.count; i++) {
        json_t *json = target_json(targets, &targets->list.targets[i]);
        struct duty_record record;
        struct slice value = SLICE_EMPTY;
        for (uint32_t k = 0; k < call.op.jobs.count; k++) {
            value = call.op.jobs.jobs[k].id == targets->list.targets[i].id ? call.op.jobs.jobs[k].value : value;
        }
        if (duty_record_decode(value, &record) != ERRC_OK) {
            record = (struct duty_record){ .problem = "its record cannot be read" };
        }
        record_show(&record, json);
        json_number_set(json, "waiting", 0);
        json_number_set(json, "dropped", 0);
        (void)json_object_set_new(json, "buckets", json_array());
        (void)json_array_append_new(rows, json);
    }
    return status;
}

struct listing {
    const struct targets *targets;
    json_t *rows; /* in their order */
};

static void number_add(json_t *json, const char *name, uint64_t more)
{
    json_number_set(json, name, (uint64_t)json_integer_value(json_object_get(json, name)) + more);
}

static enum errc reader_count(void *data, const struct meta_reader_row *row, struct error *e)
{
    const struct listing *listing = data;
    const struct target *target = reader_target(listing->targets, row);
    json_t *json = target != NULL ? json_array_get(listing->rows, (size_t)(target - listing->targets->list.targets)) : NULL;
    (void)e;
    if (json != NULL) {
        number_add(json, "waiting", meta_reader_waiting(&row->journal, &row->reader));
        number_add(json, "dropped", row->reader.dropped + meta_reader_lost(&row->journal, &row->reader));
    }
    if (json != NULL && !row->reader.closed) {
        (void)json_array_append_new(json_object_get(json, "buckets"), identity_text_json(row->journal.bucket));
    }
    return ERRC_OK;
}

static unsigned targets_list(struct server *server, const struct book *book, json_t *rows, struct error *e)
{
    struct targets targets;
    struct listing listing = { &targets, rows };
    unsigned status = targets_get(server, book, &targets, e);
    status = status == 200 ? rows_make(&targets, rows, e) : status;
    return targets_end(&targets, status == 200 && targets.list.count > 0
                                     ? http_status_of(journal_rows_visit(&server->context, reader_count, &listing, e))
                                     : status);
}

unsigned admin_targets(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = json_pack("{s:[]}", "targets");
    return targets_list(query->server, &of_targets, json_object_get(*ret_json, "targets"), e);
}

unsigned admin_remotes(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    *ret_json = json_pack("{s:[]}", "remotes");
    return targets_list(query->server, &of_remotes, json_object_get(*ret_json, "remotes"), e);
}

/* One that nothing waits for any more is nobody's worry. */
json_t *admin_targets_failing(struct server *server)
{
    struct error e = ERROR_INIT;
    json_t *rows = json_array();
    (void)targets_list(server, &of_targets, rows, &e); /* the status has said that the metadata answer */
    for (size_t i = json_array_size(rows); i-- > 0;) {
        const json_t *row = json_array_get(rows, i);
        if (json_is_null(json_object_get(row, "failing_since")) || json_integer_value(json_object_get(row, "waiting")) == 0) {
            (void)json_array_remove(rows, i);
        }
    }
    return rows;
}

/* ---- add ---- */

static unsigned target_place(struct targets *targets, const struct target *target, bool replaces, struct error *e)
{
    struct target_list *list = &targets->list;
    struct target *place = target_list_find(list, target->name);
    if (place != NULL && (!replaces || !slice_equal(place->kind, target->kind))) {
        return identity_fail(e, 409, "a %s with this name already exists: --replace changes its URL and settings, but not its kind (%.*s)",
                             targets->book->noun, (int)place->kind.len, (const char *)place->kind.data);
    }
    if (place == NULL && list->count == TARGETS_MAX) {
        return identity_fail(e, 409, "there are %d %ss already: remove some", TARGETS_MAX, targets->book->noun);
    }
    if (place == NULL) {
        for (place = &list->targets[list->count++]; place > list->targets && slice_compare(place[-1].name, target->name) > 0; place--) {
            *place = place[-1];
        }
        *place = (struct target){ .id = ++list->ids_given, .name = target->name, .kind = target->kind };
    }
    place->place = target->place;
    place->box = target->box;
    place->accounts = target->accounts;
    place->service = target->service;
    place->is_default = target->is_default;
    targets->meant = place;
    return targets_put(targets, e);
}

/* That the audit's target is root's is stored too, for gateways that send their own audit elsewhere. */
static unsigned accounts_read(const struct admin_query *query, const struct targets *targets, struct slice name, struct enc *out,
                              struct error *e)
{
    const struct target *replaced = target_list_find(&targets->list, name);
    const struct slice root = query->server->context.root->account.canonical_id;
    unsigned level = 0; /* from the metadata: `mc admin config` gets here in a gateway, which has no voter */
    if (is_audits(targets, name) && meta_level_read(query->process, &level, e) != ERRC_OK) {
        return 503;
    }
    if (!is_audits(targets, name) || level < LEVEL_TENANTS) {
        return account_set_read(query, replaced != NULL ? replaced->accounts : SLICE_EMPTY, out, e);
    }
    const unsigned status = account_set_read(query, root, out, e);
    if (status == 200 && !slice_equal(enc_slice(out), root)) {
        return server_fail(e, 409, "this is the audit's target (--audit-target), which only root's account may use");
    }
    return status;
}

/* At most one remote is the default. One that is replaced stays what it was, unless the request says otherwise. */
static unsigned default_choose(const struct admin_query *query, struct target_list *remotes, struct target *added, struct error *e)
{
    const json_t *wish = json_object_get(query->body, "default");
    const struct target *replaced = target_list_find(remotes, added->name);
    if (wish != NULL && !json_is_boolean(wish)) {
        return server_fail(e, 400, "'default' must be true or false");
    }
    added->is_default = wish != NULL ? json_is_true(wish) : replaced != NULL && replaced->is_default;
    if (!added->is_default) {
        return 200;
    }
    for (uint32_t i = 0; i < remotes->count; i++) {
        remotes->targets[i].is_default = false;
    }
    return http_status_of(service_level_check(query->process, "default remotes", LEVEL_TENANTS, e));
}

static unsigned remote_change_check(const struct admin_query *query, struct target_list *remotes, const struct target *added,
                                    struct error *e)
{
    const struct target *replaced = target_list_find(remotes, added->name);
    if (replaced == NULL || !json_is_true(json_object_get(query->body, "replace"))) {
        return 200;
    }
    const unsigned status = remote_guard_replace(query, replaced, added, e);
    const bool has_moved = !slice_equal(replaced->place, added->place);
    return status == 200 && has_moved ? migrations_verifications_forget(query->server, added->name, e) : status;
}

static unsigned target_add(const struct admin_query *query, const struct target_kind *kind, const struct target_config *config,
                           json_t **ret_json,
                           struct error *e)
{
    struct target target = { .name = slice_str(identity_body_text(query, "name")), .kind = slice_str(kind->name),
                             .place = slice_str(config->place) };
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct enc box = ENC_INIT, accounts = ENC_INIT;
    struct targets targets;
    server_targets_key(query->process, key);
    target_config_seal(config, query->server->env, key, target.name, &box);
    mem_wipe(key, sizeof(key));
    target.box = enc_slice(&box);
    unsigned status = targets_get(query->server, kind == &remote_kind ? &of_remotes : &of_targets, &targets, e);
    if (status == 200) {
        status = accounts_read(query, &targets, target.name, &accounts, e);
        target.accounts = enc_slice(&accounts);
    }
    if (status == 200) {
        status = outbound_settings_check(query, e);
    }
    if (status == 200 && kind == &remote_kind) {
        status = default_choose(query, &targets.list, &target, e);
    }
    char service[REMOTE_SERVICE_BYTES];
    if (status == 200 && kind == &remote_kind && voter_level(query->server->voter) >= LEVEL_TENANTS) {
        target.service = remote_service_choose(&targets.list, &target, service);
    }
    if (status == 200 && kind == &remote_kind) {
        status = remote_change_check(query, &targets.list, &target, e);
    }
    const struct target *replaced = kind == &remote_kind ? target_list_find(&targets.list, target.name) : NULL;
    json_t *dropped = replaced != NULL ? remote_settings_dropped(query, replaced) : NULL;
    status = status == 200 ? target_place(&targets, &target, json_is_true(json_object_get(query->body, "replace")), e) : status;
    *ret_json = status == 200 ? target_json(&targets, targets.meant) : NULL;
    (void)json_object_set_new(*ret_json, "dropped_settings", dropped); /* either may be NULL */
    enc_free(&box);
    enc_free(&accounts);
    return targets_end(&targets, status);
}

unsigned admin_target_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const struct target_kind *kind = target_kind_find(slice_str(identity_body_text(query, "kind")));
    json_t *settings = json_object_get(query->body, "settings");
    struct target_config config;
    if (!target_name_valid(slice_str(identity_body_text(query, "name")))) {
        return server_fail(e, 400, "a target's name must be 1 to 64 letters, digits, '-', '_' and '.'");
    }
    if (kind == NULL || !json_is_object(settings)) {
        return identity_fail(e, 400, "a target needs a URL, and its kind must be %s", target_kind_names);
    }
    unsigned status = target_config_read(kind, settings, &config, e) == ERRC_OK ? target_add(query, kind, &config, ret_json, e) : 400;
    target_config_end(&config);
    return status;
}

unsigned admin_remote_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const struct slice name = slice_str(identity_body_text(query, "name"));
    json_t *settings = json_object_get(query->body, "settings");
    struct remote_config config;
    if (!target_name_valid(name) || name.len > META_REMOTE_NAME_BYTES_MAX || !json_is_object(settings)) {
        return server_fail(e, 400, "a remote needs a URL and keys, and a name of 1 to 62 letters, digits, '-', '_' and '.'");
    }
    unsigned status = http_status_of(service_level_check(query->process, "remotes and replication", META_REPLICATION_LEVEL, e));
    if (status != 200) {
        return status;
    }
    status = remote_config_read(settings, &config, e) == ERRC_OK ? 200 : 400;
    if (status == 200 && query->wait != NULL && strcmp(config.target.host, LOCAL_SOURCE_HOST) == 0) { /* it asks for no keys */
        status = server_fail(e, 400, "that URL is reserved for the first start on MinIO's drives");
    }
    if (status == 200) {
        status = target_add(query, &remote_kind, &config.target, ret_json, e);
    }
    remote_config_end(&config);
    return status;
}

unsigned admin_remote_reserve(struct server *server, struct slice name, struct error *e)
{
    struct targets targets;
    unsigned status = targets_get(server, &of_remotes, &targets, e);
    struct target *remote = target_list_find(&targets.list, name);
    if (status == 200 && remote != NULL && voter_level(server->voter) >= LEVEL_TENANTS) {
        remote->accounts = server->context.root->account.canonical_id;
        status = targets_put(&targets, e);
    }
    return targets_end(&targets, status);
}

/* ---- test, skip ---- */

static unsigned test_ask(const struct admin_query *query, const struct book *book, json_t **ret_json, struct error *e)
{
    struct targets targets;
    unsigned status = targets_get_meant(query, book, &targets, e);
    if (status == 200) {
        targets.meant->tests++;
        status = targets_put(&targets, e);
        *ret_json = target_json(&targets, targets.meant);
    }
    return targets_end(&targets, status);
}

unsigned admin_target_test(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return test_ask(query, &of_targets, ret_json, e);
}

unsigned admin_remote_test(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return test_ask(query, &of_remotes, ret_json, e);
}

struct skip {
    struct server *server;
    struct slice target;
    const char *bucket;
    uint64_t bucket_id; /* by its journal: it may be gone. 0: nothing waits there */
};

static enum errc waiting_find(void *data, const struct meta_reader_row *row, struct error *e)
{
    struct skip *skip = data;
    (void)e;
    if (skip->bucket_id == 0 && row->reader.kind == META_READER_TARGET && slice_equal(row->reader.name, skip->target) &&
        slice_equal_str(row->journal.bucket, skip->bucket) && meta_reader_waiting(&row->journal, &row->reader) > 0) {
        skip->bucket_id = row->journal.bucket_id;
    }
    return ERRC_OK;
}

static unsigned first_skip(const struct skip *skip, json_t **ret_json, struct error *e)
{
    const struct meta_query query = meta_changes_query(skip->bucket_id, META_READER_TARGET, skip->target, 0, 1);
    META_CALL(call);
    const struct meta_changes_reply *page = &call.op.changes;
    unsigned status = http_status_of(meta_call_query(&skip->server->context, &call, &query, e));
    if (status == 200 && page->count == 0) {
        status = identity_fail(e, 409, "the bucket '%.64s' has no pending events for this target: see 'cairn journal'", skip->bucket);
    }
    if (status == 200) {
        const bool is_test = page->reader.greets; /* the test message is sent before any event */
        const uint64_t cursor = is_test ? page->reader.cursor : page->through;
        const struct meta_command command = { .type = META_CMD_READER_PUT,
                                              .reader_put = { .bucket_id = skip->bucket_id,
                                                              .kind = META_READER_TARGET,
                                                              .action = META_READER_ACK,
                                                              .name = skip->target,
                                                              .id = page->reader.id,
                                                              .greeted = is_test,
                                                              .cursor = cursor,
                                                              .dropped =
                                                                  is_test ? 0 : meta_reader_lost(&page->journal, &page->reader) + 1 } };
        *ret_json =
            json_pack("{s:s,s:o,s:I,s:b}", "bucket", skip->bucket, "key", change_json_text(is_test ? slice_str("") : page->changes[0].key),
                      "sequence", (json_int_t)cursor, "test_message", is_test);
        status = http_status_of(meta_call_propose(&skip->server->context, &call, &command, e));
    }
    return status;
}

unsigned admin_target_skip(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct skip skip = { query->server, slice_str(identity_body_text(query, "name")), identity_body_text(query, "bucket"), 0 };
    struct targets targets;
    unsigned status = targets_end(&targets, targets_get_meant(query, &of_targets, &targets, e));
    status = status == 200 ? http_status_of(journal_rows_visit(query->process, waiting_find, &skip, e)) : status;
    return status == 200 ? first_skip(&skip, ret_json, e) : status;
}

/* ---- remove ---- */

static enum errc use_refuse(void *data, const struct meta_reader_row *row, struct error *e)
{
    const struct targets *targets = data;
    struct slice remote;
    unsigned slot = 0;
    const bool is_mirror = meta_replica_reader_parse(row->reader.name, &remote, &slot) && slot == META_SLOT_MIRROR;
    if (targets->is_forced && !is_mirror) {
        return ERRC_OK;
    }
    return reader_target(targets, row) != targets->meant || row->reader.closed
               ? ERRC_OK
               : error_set(e, ERRC_CONFLICT, "the bucket %.*s %s", (int)row->journal.bucket.len, (const char *)row->journal.bucket.data,
                           targets->book->use);
}

static enum errc rest_remove(void *data, const struct meta_reader_row *row, struct error *e)
{
    const struct targets *targets = data;
    const struct meta_command command = { .type = META_CMD_READER_PUT, .reader_put = {
        .bucket_id = row->journal.bucket_id, .kind = row->reader.kind, .action = META_READER_REMOVE, .name = row->reader.name } };
    META_CALL(call);
    return reader_target(targets, row) == targets->meant ? meta_call_propose(&targets->server->context, &call, &command, e) : ERRC_OK;
}

/* A bucket that names it meanwhile keeps its events for a target of that name, within the journal's limits. */
static unsigned target_remove(const struct admin_query *query, const struct book *book, json_t **ret_json, struct error *e)
{
    struct targets targets;
    unsigned status = targets_get_meant(query, book, &targets, e);
    targets.is_forced = json_is_true(json_object_get(query->body, "force"));
    if (status == 200 && book == &of_remotes) {
        status = remote_guard_remove(query->server, targets.meant->name, e);
    }
    status = status == 200 ? http_status_of(journal_rows_visit(query->process, use_refuse, &targets, e)) : status;
    status = status == 200 ? http_status_of(journal_rows_visit(query->process, rest_remove, &targets, e)) : status;
    if (status != 200) {
        return targets_end(&targets, status);
    }
    const struct meta_job_change change = { META_ROW_CLEAR, { .kind = META_JOB_DUTY, .id = targets.meant->id }, targets.meant->id + 1 };
    const struct meta_command command = { .type = META_CMD_JOB_STEP, .job_step = { .count = 1, .changes = &change } };
    *ret_json = target_json(&targets, targets.meant);
    memmove(targets.meant, targets.meant + 1, (size_t)(&targets.list.targets[--targets.list.count] - targets.meant) * sizeof(*targets.meant));
    status = targets_put(&targets, e);
    return targets_end(&targets,
                       status == 200 ? http_status_of(meta_call_propose(&query->server->context, &targets.call, &command, e)) : status);
}

unsigned admin_target_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return target_remove(query, &of_targets, ret_json, e);
}

unsigned admin_remote_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return target_remove(query, &of_remotes, ret_json, e);
}
