/* `cairn batch`, `cairn bucket clone`, `snapshot` */
#include "common/base/mem.h"
#include "common/io/text_input.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/batch_file.h"
#include "tools/cli/buckets/batch_inventory.h"
#include "tools/cli/buckets/job_verb.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SCHEME "s3://"

struct batch {
    const struct command_call *call;
    const char *from, *to, *bucket, *report, *tags, *class, *time, *rate, *mode, *key, *key_encoding;
    bool all_versions, dry_run, waits, bucket_key, no_bucket_key, seals;
    bool is_prefix;    /* whatever its name ends with */
    json_t *body;
    const char *wrong; /* the first thing that is, of the command line */
};

static void member_set(struct batch *b, const char *name, json_t *value)
{
    if (json_object_set_new(b->body, name, value) != 0 && b->wrong == NULL) {
        b->wrong = "an argument is not UTF-8";
    }
}

static bool is_place(const char *text)
{
    return strncmp(text, SCHEME, strlen(SCHEME)) == 0;
}

static bool is_inventory(const struct batch *b)
{
    return !b->is_prefix && is_place(b->from) && batch_inventory_named(b->from + strlen(SCHEME));
}

static void place_set(struct batch *b, const char *name, const char *text)
{
    if (text != NULL && !is_place(text)) {
        b->wrong = "a location must have the form s3://BUCKET or s3://BUCKET/PREFIX";
    } else if (text != NULL) {
        const char *bucket = text + strlen(SCHEME), *slash = strchrnul(bucket, '/');
        member_set(b, name, json_pack("{s:s%,s:s}", "bucket", bucket, (size_t)(slash - bucket), "prefix", slash + (*slash != '\0')));
    }
}

static void tags_set(struct batch *b)
{
    json_t *tags = json_object();
    for (const char *at = b->tags; *at != '\0';) {
        const char *end = strchrnul(at, '&'), *equals = memchr(at, '=', (size_t)(end - at));
        size_t before = json_object_size(tags);
        if (equals != NULL) {
            (void)json_object_setn_new(tags, at, (size_t)(equals - at), json_stringn(equals + 1, (size_t)(end - equals - 1)));
        }
        b->wrong = json_object_size(tags) == before ? "--tags must have the form KEY=VALUE&KEY=VALUE, in UTF-8 and without duplicate keys"
                                                    : b->wrong;
        at = end + (*end != '\0');
    }
    member_set(b, "tags", tags);
}

static void encryption_set(struct batch *b)
{
    if (b->mode != NULL) {
        member_set(b, "mode", json_string(b->mode));
    }
    if (b->key != NULL) {
        member_set(b, "key", json_string(b->key));
    }
    if (b->bucket_key || b->no_bucket_key) {
        member_set(b, "bucket_key", json_boolean(b->bucket_key));
        b->wrong = b->bucket_key && b->no_bucket_key ? "give either --bucket-key or --no-bucket-key" : b->wrong;
    }
    if (b->seals) {
        member_set(b, "seal", json_true());
    }
}

static void body_make(struct batch *b, const char *kind)
{
    char *end = NULL;
    b->body = json_object();
    member_set(b, "kind", json_string(kind));
    member_set(b, "dry_run", json_boolean(b->dry_run));
    place_set(b, "target", b->to);
    place_set(b, "report", b->report);
    if (b->tags != NULL) {
        tags_set(b);
    }
    if (b->class != NULL) {
        member_set(b, "class", json_string(b->class));
    }
    encryption_set(b);
    if (b->time != NULL) {
        member_set(b, "time", json_string(b->time));
    }
    if (b->all_versions && !is_inventory(b)) {
        member_set(b, "all_versions", json_true());
    }
    if (b->rate != NULL) {
        member_set(b, "rate", json_integer(strtoll(b->rate, &end, 10)));
        b->wrong = *end != '\0' ? "--rate must be a number of objects per second" : b->wrong;
    }
}

static enum errc list_send(struct batch *b, json_t **ret_job, struct error *e)
{
    struct batch_list list = { .options = &b->call->connection, .body = b->body };
    bool is_input = strcmp(b->from, "-") == 0;
    FILE *file = text_input_open(b->from);
    if (file == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "cannot read '%s': %s. To select a bucket or prefix, write s3://BUCKET/PREFIX", b->from,
                         strerror(errno));
    }
    const struct batch_file source = {
        .stream = file, .name = is_input ? "the input" : b->from, .bucket = b->bucket, .encoding = b->key_encoding
    };
    enum errc rc = batch_list_end(&list, batch_file_read(&source, &list, e), e);
    text_input_close(file);
    *ret_job = list.job;
    return rc;
}

/* Who only wants to delete a manifest types the same: so what it lists goes only where its bucket is named, too. */
static const char *inventory_wrong(const struct batch *b, const char *kind)
{
    struct slice source = batch_inventory_source(b->from + strlen(SCHEME));
    if (source.len == 0) {
        return "a name that ends with /manifest.json is read as an inventory, and must have the form "
               "s3://BUCKET/.../SOURCE/ID/TIME/manifest.json. To use it as a prefix, add --prefix";
    }
    if (b->bucket != NULL && !slice_equal_str(source, b->bucket)) {
        return "the inventory lists another bucket, not the one in --bucket";
    }
    if (b->bucket == NULL && !b->dry_run && strcmp(kind, "delete") == 0) {
        return "this would delete every object that the inventory lists. To confirm, name their bucket with --bucket. "
               "To delete the manifest itself, add --prefix";
    }
    bool takes_versions = strcmp(kind, "copy") != 0 && strcmp(kind, "restore-version") != 0;
    return b->all_versions && !takes_versions ? "copy and restore-version do not take --all-versions" : b->wrong;
}

static enum errc inventory_send(struct batch *b, json_t **ret_job, struct error *e)
{
    struct batch_list list = { .options = &b->call->connection, .body = b->body };
    bool restores = strcmp(format_text(b->body, "kind"), "restore-version") == 0;
    enum inventory_take take = b->all_versions ? TAKE_ALL_VERSIONS : restores ? TAKE_CURRENT_VERSIONS : TAKE_CURRENT;
    /* A job that writes nothing gives the manifest's author nothing. */
    const bool writes_nothing = strcmp(format_text(b->body, "kind"), "verify") == 0 && b->report == NULL;
    const bool trusts_source = b->bucket != NULL || writes_nothing;
    enum errc rc = batch_list_end(&list, batch_inventory_read(&list, b->from + strlen(SCHEME), take, trusts_source, e), e);
    *ret_job = list.job;
    return rc;
}

static enum errc job_begin(struct batch *b, json_t **ret_job, struct error *e)
{
    if (is_inventory(b)) {
        return inventory_send(b, ret_job, e);
    }
    if (!is_place(b->from)) {
        return list_send(b, ret_job, e);
    }
    char *text = json_dumps(b->body, JSON_COMPACT | JSON_PRESERVE_ORDER);
    enum errc rc = admin_request(&b->call->connection, "POST", "/admin/v1/jobs", text, ret_job, e);
    free(text);
    return rc;
}

static void begun_print(const json_t *job)
{
    long long id = format_number(job, "id");
    const json_t *target = json_object_get(job, "target");
    if (strcmp(format_text(job, "kind"), "clone") == 0) {
        (void)printf("Bucket '%s' was created, and will be complete when job %lld has ended.\n", format_text(target, "bucket"), id);
    }
    (void)printf("Job %lld has started. Follow it with 'cairn job wait %lld', or stop it with 'cairn job cancel %lld'.\n", id, id, id);
}

static int batch_run(struct batch *b, const char *kind)
{
    struct error e = ERROR_INIT;
    json_t *job = NULL;
    b->wrong = b->is_prefix && !is_place(b->from) ? "--prefix requires a source of the form s3://BUCKET/PREFIX" : b->wrong;
    /* These take no list. */
    b->is_prefix = b->is_prefix || strcmp(kind, "undo") == 0 || strcmp(kind, "rename") == 0 || strcmp(kind, "repack") == 0;
    if (b->key_encoding != NULL && (is_place(b->from) || (strcmp(b->key_encoding, "url") != 0 && strcmp(b->key_encoding, "raw") != 0))) {
        b->wrong = "--key-encoding is url or raw, and applies only to a file of keys";
    }
    body_make(b, kind);
    if (is_inventory(b)) {
        b->wrong = inventory_wrong(b, kind);
    } else if (is_place(b->from)) {
        place_set(b, "source", b->from);
        b->wrong = b->bucket != NULL ? "--bucket applies only to a file of keys or an inventory" : b->wrong;
    }
    int status = b->wrong != NULL ? admin_usage_fail(b->wrong) : 0;
    status = status == 0 && job_begin(b, &job, &e) != ERRC_OK ? admin_fail(&e) : status;
    json_decref(b->body);
    if (status == 0 && json_object_get(job, "warning") != NULL) {
        (void)fprintf(stderr, "cairn: warning: %s\n", format_text(job, "warning"));
    }
    if (status != 0 || !(b->waits || b->dry_run)) {
        return status != 0 ? status : admin_answer_print(b->call, job, begun_print);
    }
    long long id = format_number(job, "id");
    json_decref(job);
    return job_wait(b->call, id);
}

static struct batch batch_of(const struct command_call *call)
{
    return (struct batch){ .call = call,
                           .from = command_value(call, "--from"),
                           .to = command_value(call, "--to"),
                           .bucket = command_value(call, "--bucket"),
                           .key_encoding = command_value(call, "--key-encoding"),
                           .report = command_value(call, "--report"),
                           .tags = command_value(call, "--tags"),
                           .class = command_value(call, "--class"),
                           .time = command_value(call, "--since"),
                           .rate = command_value(call, "--rate"),
                           .mode = command_value(call, "--mode"),
                           .key = command_value(call, "--key"),
                           .all_versions = command_has(call, "--all-versions"),
                           .dry_run = command_has(call, "--dry-run"),
                           .waits = command_has(call, "--wait"),
                           .bucket_key = command_has(call, "--bucket-key"),
                           .no_bucket_key = command_has(call, "--no-bucket-key"),
                           .seals = command_has(call, "--seal"),
                           .is_prefix = command_has(call, "--prefix") };
}

int batch_command(const struct command_call *call)
{
    struct batch b = batch_of(call);
    char *const *word = call->arguments;
    char *place = NULL;
    if (b.from == NULL && *word != NULL) {
        place = mem_format("%s%s", command_is(call, "reencrypt") && !is_place(*word) ? SCHEME : "", *word);
        b.from = place;
        word++;
    }
    if (b.to == NULL && *word != NULL) {
        b.to = *word++;
    }
    const int status = b.from != NULL && *word == NULL ? batch_run(&b, call->action)
                                                       : admin_syntax_fail(call, "give exactly one source, and at most one destination");
    mem_free(place);
    return status;
}

int bucket_clone_command(const struct command_call *call)
{
    struct batch b = { .call = call,
                       .time = command_value(call, "--at"),
                       .report = command_value(call, "--report"),
                       .rate = command_value(call, "--rate"),
                       .waits = command_has(call, "--wait"),
                       .is_prefix = true };
    char stamp[sizeof("20261224-180000")];
    struct tm now;
    (void)strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", gmtime_r(&(time_t){ time(NULL) }, &now));
    char *from = mem_format(SCHEME "%s", call->arguments[0]);
    char *to =
        call->arguments[1] != NULL ? mem_format(SCHEME "%s", call->arguments[1]) : mem_format(SCHEME "%.47s-%s", call->arguments[0], stamp);
    b.from = from;
    b.to = to;
    int status = batch_run(&b, call->action);
    mem_free(from);
    mem_free(to);
    return status;
}
