#include "tools/cli/buckets/batch_verb.h"

#include "common/base/mem.h"
#include "tools/cli/admin.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/batch_inventory.h"
#include "tools/cli/buckets/job_verb.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SCHEME "s3://"

struct batch {
    struct admin_options options;
    const char *from, *to, *bucket, *report, *tags, *class, *time, *rate, *mode, *key;
    bool all_versions, dry_run, waits, bucket_key, no_bucket_key, seals;
    bool is_prefix;    /* whatever its name ends with */
    json_t *body;
    const char *wrong; /* the first thing that is, of the command line */
};

static const char help[] =
    "Usage: cairn batch delete          --from SOURCE [--all-versions] [OPTION]...\n"
    "   or: cairn batch copy            --from SOURCE --to s3://BUCKET/PREFIX [OPTION]...\n"
    "   or: cairn batch tag             --from SOURCE --tags 'KEY=VALUE&...' [--all-versions] [OPTION]...\n"
    "   or: cairn batch restore-version --from SOURCE [OPTION]...\n"
    "   or: cairn batch change-class    --from SOURCE --class CLASS [--all-versions] [OPTION]...\n"
    "   or: cairn batch verify          --from SOURCE [--all-versions] [OPTION]...\n"
    "   or: cairn batch reencrypt BUCKET[/PREFIX] [--mode MODE] [--key ID] [--[no-]bucket-key] [--seal] [OPTION]...\n"
    "   or: cairn batch undo --since TIME s3://BUCKET/PREFIX [OPTION]...\n"
    "   or: cairn batch rename s3://BUCKET/OLD s3://BUCKET/NEW [OPTION]...\n"
    "Begin a job ('cairn job') on many objects. What is written after it began is left alone; object lock always wins.\n"
    "delete           as a DELETE does; with --all-versions, or a version's id in a list, versions go for good\n"
    "copy             by reference: no byte is moved. PREFIX takes the place of the source's. Where the target encrypts, copies\n"
    "                 get its default, and plain objects are written once for that\n"
    "tag              these tags take the place of those that there are; '' takes all away\n"
    "restore-version  the versions of a list become current again; of a prefix, what was deleted comes back\n"
    "change-class     write the bytes anew in the code of that class ('cairn class list')\n"
    "verify           read every byte, and compare it with size, ETag and checksum\n"
    "reencrypt        wrap the keys of all versions anew, as the bucket's default says; no byte is moved. After a rotation: under the\n"
    "                 newest key. MODE is sse-s3, sse-kms, dsse, or keep: each its own, as where there is no default. --seal writes\n"
    "                 sealed copies over current versions that are plain. --from SOURCE may stand for the bucket\n"
    "undo             bring a bucket with versions, or a prefix, back to TIME: 2026-12-24T18:00:00Z, 2026-12-24, or so long ago:\n"
    "                 90s, 15m, 2h, 3d. No version is destroyed\n"
    "rename           every key below OLD; each one at once, not all of them\n"
    "SOURCE is one of:\n"
    "  s3://BUCKET/PREFIX   the keys that begin so\n"
    "  s3://BUCKET/.../manifest.json  the keys of that inventory, in CSV; with --all-versions its versions. To delete them, also name\n"
    "                       their bucket: --bucket=BUCKET. Do the same if no inventory of their bucket is delivered there.\n"
    "                       With --prefix it is a prefix like any other\n"
    "  FILE, or -           lines BUCKET,KEY or BUCKET,KEY,VERSION with URL-encoded keys; with --bucket=BUCKET one key a line, as it is\n"
    "  --dry-run            change nothing, and say what would be done\n"
    "  --report=s3://BUCKET/PREFIX  write there what became of each object, and a summary\n"
    "  --rate=N             look at N objects a second at most\n"
    "  --wait               until the job has ended, as 'cairn job wait'; a dry run always does\n";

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
        b->wrong = "a place is written s3://BUCKET or s3://BUCKET/PREFIX";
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
        b->wrong = json_object_size(tags) == before ? "--tags is KEY=VALUE&KEY=VALUE, in UTF-8, each key once" : b->wrong;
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
        b->wrong = b->bucket_key && b->no_bucket_key ? "either --bucket-key or --no-bucket-key" : b->wrong;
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
        b->wrong = *end != '\0' ? "--rate is a number of objects a second" : b->wrong;
    }
}

static enum errc list_send(struct batch *b, json_t **ret_job, struct error *e)
{
    struct batch_list list = { .options = &b->options, .body = b->body, .bucket = b->bucket };
    bool is_input = strcmp(b->from, "-") == 0;
    FILE *file = is_input ? stdin : fopen(b->from, "re");
    if (file == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "cannot read '%s': %s. A prefix is written s3://BUCKET/PREFIX", b->from, strerror(errno));
    }
    enum errc rc = batch_list_end(&list, batch_list_read(&list, file, is_input ? "the input" : b->from, e), e);
    if (!is_input) {
        (void)fclose(file); /* read only: nothing to lose */
    }
    *ret_job = list.job;
    return rc;
}

/* Who only wants to delete a manifest types the same: so what it lists goes only where its bucket is named, too. */
static const char *inventory_wrong(const struct batch *b, const char *kind)
{
    struct slice source = batch_inventory_source(b->from + strlen(SCHEME));
    if (source.len == 0) {
        return "a name that ends with /manifest.json is that of an inventory, s3://BUCKET/.../SOURCE/ID/TIME/manifest.json; "
               "for the keys that begin so, add --prefix";
    }
    if (b->bucket != NULL && !slice_equal_str(source, b->bucket)) {
        return "that inventory is of another bucket than --bucket names";
    }
    if (b->bucket == NULL && !b->dry_run && strcmp(kind, "delete") == 0) {
        return "this would delete all that the inventory lists: if that is meant, name their bucket with --bucket. "
               "To delete the manifest itself, add --prefix";
    }
    bool takes_versions = strcmp(kind, "copy") != 0 && strcmp(kind, "restore-version") != 0;
    return b->all_versions && !takes_versions ? "copy and restore-version do not take --all-versions" : b->wrong;
}

static enum errc inventory_send(struct batch *b, json_t **ret_job, struct error *e)
{
    struct batch_list list = { .options = &b->options, .body = b->body };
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
    enum errc rc = admin_request(&b->options, "POST", "/admin/v1/jobs", text, ret_job, e);
    free(text);
    return rc;
}

static void begun_print(const json_t *job)
{
    long long id = format_number(job, "id");
    const json_t *target = json_object_get(job, "target");
    if (strcmp(format_text(job, "kind"), "clone") == 0) {
        (void)printf("Bucket '%s' is made, and is whole when job %lld has ended.\n", format_text(target, "bucket"), id);
    }
    (void)printf("Job %lld has begun: 'cairn job wait %lld' waits for it, 'cairn job cancel %lld' ends it.\n", id, id, id);
}

static int batch_run(struct batch *b, const char *kind)
{
    struct error e = ERROR_INIT;
    json_t *job = NULL;
    b->wrong = b->is_prefix && !is_place(b->from) ? "--prefix goes with s3://BUCKET/PREFIX" : b->wrong;
    b->is_prefix = b->is_prefix || strcmp(kind, "undo") == 0 || strcmp(kind, "rename") == 0; /* they take no list */
    body_make(b, kind);
    if (is_inventory(b)) {
        b->wrong = inventory_wrong(b, kind);
    } else if (is_place(b->from)) {
        place_set(b, "source", b->from);
        b->wrong = b->bucket != NULL ? "--bucket is for a file of keys, or an inventory" : b->wrong;
    }
    int status = b->wrong != NULL ? admin_usage_fail(b->wrong) : admin_keys_check(&b->options);
    status = status == 0 && job_begin(b, &job, &e) != ERRC_OK ? admin_fail(&e) : status;
    json_decref(b->body);
    if (status == 0 && json_object_get(job, "warning") != NULL) {
        (void)fprintf(stderr, "cairn: warning: %s\n", format_text(job, "warning"));
    }
    if (status != 0 || !(b->waits || b->dry_run)) {
        return status != 0 ? status : admin_answer_print(&b->options, job, begun_print);
    }
    long long id = format_number(job, "id");
    json_decref(job);
    return job_wait(&b->options, id);
}

int admin_batch_run(int argc, char **argv)
{
    struct batch b = { .from = NULL };
    struct error e = ERROR_INIT;
    const struct admin_own_option own[] = {
        { "--from", &b.from, NULL }, { "--to", &b.to, NULL }, { "--bucket", &b.bucket, NULL }, { "--report", &b.report, NULL },
        { "--tags", &b.tags, NULL }, { "--class", &b.class, NULL }, { "--since", &b.time, NULL }, { "--rate", &b.rate, NULL },
        { "--all-versions", NULL, &b.all_versions }, { "--dry-run", NULL, &b.dry_run }, { "--wait", NULL, &b.waits },
        { "--prefix", NULL, &b.is_prefix }, { "--mode", &b.mode, NULL }, { "--key", &b.key, NULL }, { "--seal", NULL, &b.seals },
        { "--bucket-key", NULL, &b.bucket_key }, { "--no-bucket-key", NULL, &b.no_bucket_key }, { NULL, NULL, NULL },
    };
    if (admin_options_parse_own(argc, argv, own, &b.options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (b.options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    unsigned at = 1, count = b.options.argument_count;
    const bool names_bucket = b.from == NULL && count == 2 && strcmp(b.options.arguments[0], "reencrypt") == 0;
    b.from = b.from == NULL && at < count ? b.options.arguments[at++] : b.from;
    b.to = b.to == NULL && at < count ? b.options.arguments[at++] : b.to;
    if (b.from == NULL || at != count) {
        return admin_usage_fail("usage: cairn batch delete|copy|tag|restore-version|change-class|verify|reencrypt|undo|rename "
                                "--from SOURCE ...: see 'cairn batch --help'");
    }
    char *place = names_bucket && !is_place(b.from) ? mem_format(SCHEME "%s", b.from) : NULL;
    b.from = place != NULL ? place : b.from;
    int status = batch_run(&b, b.options.arguments[0]);
    mem_free(place);
    return status;
}

int batch_clone(const struct admin_options *options, const struct clone_options *clone)
{
    struct batch b = { .options = *options, .time = clone->at, .report = clone->report, .rate = clone->rate, .waits = clone->waits,
                       .is_prefix = true };
    const char *const *words = options->arguments;
    char stamp[sizeof("20261224-180000")];
    struct tm now;
    (void)strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", gmtime_r(&(time_t){ time(NULL) }, &now));
    char *from = mem_format(SCHEME "%s", words[1]);
    char *to = b.options.argument_count == 3 ? mem_format(SCHEME "%s", words[2]) : mem_format(SCHEME "%.47s-%s", words[1], stamp);
    b.from = from;
    b.to = to;
    int status = batch_run(&b, words[0]);
    mem_free(from);
    mem_free(to);
    return status;
}
