#include "tools/cli/objects/publication.h"

#include "gateway/s3/s3_uri.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/grant_statement.h"
#include "tools/cli/objects/object_listing.h"
#include "tools/cli/objects/policy_edit.h"

static const struct {
    const char *element, *member;
} block_settings[] = {
    [PUBLIC_BLOCK_NEW_POLICIES] = { "BlockPublicPolicy", "block_public_policy" },
    [PUBLIC_BLOCK_ACCESS] = { "RestrictPublicBuckets", "restrict_public_buckets" },
};

enum exposure { EXPOSURE_UNTESTED, EXPOSURE_PUBLIC, EXPOSURE_PRIVATE };

struct publication {
    struct s3_session *session;
    struct grant_terms terms;
    bool allows;
    struct grant_owner owner; /* its account is NULL without the admin API */
    bool has_wider_grant;
    size_t other_statement;   /* the number, from 1, of one that may keep something in the place public; or 0 */
    struct object_url sample; /* its key is empty if no object could be found */
    enum exposure exposure;
    struct error refusal;
};

/* A setting that cannot be read counts as off. The request without keys has the last word. */
static bool bucket_flag(struct s3_session *session, const char *bucket, const char *setting, const char *element)
{
    struct error e = ERROR_INIT;
    struct s3_call request;
    s3_call_for_setting(&request, "GET", bucket, setting);
    const bool is_on = s3_session_run(session, &request, &e) == ERRC_OK && slice_equal_str(s3_call_answer_text(&request, element), "true");
    s3_call_end(&request);
    return is_on;
}

const char *publication_block_holder(struct s3_session *session, const struct grant_owner *owner, const char *bucket,
                                     enum public_block setting)
{
    if (bucket_flag(session, bucket, "publicAccessBlock", block_settings[setting].element)) {
        return "bucket";
    }
    return format_flag(json_object_get(owner->bucket, "account_public_access_block"), block_settings[setting].member) ? "account" : NULL;
}

/* A grant that a block makes ineffective would take effect by surprise when the block is lifted. */
static enum errc block_check(const struct publication *publication, enum public_block setting, struct error *e)
{
    const char *holder = publication_block_holder(publication->session, &publication->owner, publication->terms.place.bucket, setting);
    if (holder == NULL) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_CONFLICT,
                     "nothing was published, because the %s's public access block has %s: change it in the console, or "
                     "with PutPublicAccessBlock",
                     holder, block_settings[setting].element);
}

static bool public_grant_covers(const json_t *statements, const struct object_url *place)
{
    for (size_t i = 0; i < json_array_size(statements); i++) {
        struct grant_terms found;
        if (grant_statement_read(json_array_get(statements, i), place->bucket, &found) && found.user_id == NULL &&
            slice_starts(slice_str(place->key), slice_str(found.place.key))) {
            return true;
        }
    }
    return false;
}

static size_t public_statement_find(const json_t *statements, const struct object_url *place)
{
    for (size_t i = 0; i < json_array_size(statements); i++) {
        if (grant_statement_may_publish(json_array_get(statements, i), place)) {
            return i + 1;
        }
    }
    return 0;
}

static enum errc statements_change(void *data, json_t *statements, struct error *e)
{
    struct publication *publication = data;
    if (publication->owner.account != NULL && grant_owner_stale_drop(&publication->owner, statements, e) != ERRC_OK) {
        return e->code;
    }
    if (publication->allows) {
        grant_statements_add(statements, &publication->terms);
    } else {
        grant_statements_remove(statements, &publication->terms);
        publication->has_wider_grant = public_grant_covers(statements, &publication->terms.place);
        publication->other_statement = public_statement_find(statements, &publication->terms.place);
    }
    return ERRC_OK;
}

static enum errc policy_change(struct publication *publication, struct error *e)
{
    if (publication->allows && block_check(publication, PUBLIC_BLOCK_ACCESS, e) != ERRC_OK) {
        return e->code;
    }
    const struct policy_edit edit = { publication->terms.place.bucket, statements_change, publication,
                                      .drops_stale_grants = publication->owner.account != NULL };
    if (policy_edit_run(publication->session, &edit, e) != ERRC_DENIED) {
        return e->code;
    }
    struct error blocked = ERROR_INIT;
    if (publication->allows && block_check(publication, PUBLIC_BLOCK_NEW_POLICIES, &blocked) != ERRC_OK) {
        *e = blocked;
        return e->code;
    }
    return error_wrap(e, "you may not change the bucket's policy, or a public access block forbids a policy with public statements");
}

/* ---- the test ---- */

/* A folder's marker is only the last resort, because it may be encrypted differently from the files. */
static enum errc sample_take(void *data, const struct listed_entry *entry, struct error *e)
{
    struct object_url *sample = data;
    (void)snprintf(sample->key, sizeof(sample->key), "%s", entry->key);
    return object_key_is_folder(entry->key) ? ERRC_OK : error_set(e, ERRC_EXISTS, "found");
}

/* A missing key tells nothing: whoever may not list a bucket is denied it, whether or not the folder is public. */
static void exposure_test(struct publication *publication)
{
    struct object_url *sample = &publication->sample;
    struct error e = ERROR_INIT;
    memcpy(sample->bucket, publication->terms.place.bucket, sizeof(sample->bucket));
    const struct object_listing listing = { .url = &publication->terms.place, .scope = LISTING_TREE, .visit = sample_take, .data = sample };
    if (object_listing_run(publication->session, &listing, &e) != ERRC_EXISTS && sample->key[0] == '\0') {
        return;
    }
    struct s3_session anonymous;
    struct s3_call request;
    s3_session_open_anonymous(&anonymous, publication->session->connection);
    s3_call_for(&request, "GET", sample);
    s3_call_header(&request, "Range", slice_str("bytes=0-0"));
    if (s3_session_run(&anonymous, &request, &publication->refusal) == ERRC_OK || request.status == 416) { /* it may be empty */
        publication->exposure = EXPOSURE_PUBLIC;
    } else if (request.status == 400 || request.status == 403) {
        publication->exposure = EXPOSURE_PRIVATE;
    }
    s3_call_end(&request);
    s3_session_close(&anonymous);
}

static enum errc allowance_check(const struct publication *publication, struct error *e)
{
    if (publication->exposure != EXPOSURE_PRIVATE) {
        return ERRC_OK;
    }
    dialog_say("a download of %s without keys was refused: %s", publication->sample.key, publication->refusal.text);
    return error_set(e, ERRC_CONFLICT,
                     "the grant was saved, but a Deny, the account's public access block or the object's encryption stops it; "
                     "'cairn bucket deny --public' takes it back");
}

static enum errc denial_check(const struct publication *publication, struct error *e)
{
    const struct object_url *place = &publication->terms.place;
    if (publication->has_wider_grant) {
        return error_set(e, ERRC_CONFLICT, "a grant for more than this folder remains: see 'cairn bucket grants %s'", place->bucket);
    }
    if (publication->exposure == EXPOSURE_PUBLIC) {
        return error_set(e, ERRC_CONFLICT, "an ACL or another statement of the policy still lets anyone download %.120s",
                         publication->sample.key);
    }
    if (place->key[0] == '\0' && bucket_flag(publication->session, place->bucket, "policyStatus", "IsPublic")) {
        return error_set(e, ERRC_CONFLICT, "the bucket's policy still has a public statement that 'cairn bucket allow' has not written");
    }
    if (publication->other_statement > 0) { /* only one object was tested */
        dialog_say("statement %zu of the policy is addressed to everyone, and may keep objects here public", publication->other_statement);
    }
    return ERRC_OK;
}

/* ---- the result ---- */

static void format_allowed(const json_t *json)
{
    const json_t *is_public = json_object_get(json, "public");
    if (json_is_true(is_public)) {
        (void)printf("Anyone can download the objects under %s, but cannot list them.\n", format_text(json, "url"));
    } else if (json_is_null(is_public)) {
        (void)printf("The policy allows anyone to download the objects under %s.\n"
                     "No download could be tested. Run this command again when there is an object.\n",
                     format_text(json, "url"));
    }
}

static void format_denied(const json_t *json)
{
    (void)printf("The policy now has no public grant of 'cairn bucket allow' under %s.\n", format_text(json, "url"));
}

static json_t *result_make(const struct publication *publication)
{
    const struct object_url *place = &publication->terms.place;
    const char *endpoint = publication->session->config.endpoint;
    struct enc url = ENC_INIT;
    enc_format(&url, "%s%s%s/", endpoint, object_key_is_folder(endpoint) ? "" : "/", place->bucket);
    s3_uri_encode(&url, slice_str(place->key), true);
    json_t *is_public = publication->exposure == EXPOSURE_UNTESTED ? json_null() : json_boolean(publication->exposure == EXPOSURE_PUBLIC);
    json_t *result =
        json_pack("{s:s,s:s,s:o,s:s%}", "bucket", place->bucket, "prefix", place->key, "public", is_public, "url", url.data, url.len);
    enc_free(&url);
    return result;
}

enum errc publication_run(const struct command_call *call, struct s3_session *session, const struct object_url *place, struct error *e)
{
    struct publication publication = { .session = session,
                                       .terms = { .right = GRANT_READ, .place = *place },
                                       .allows = command_is(call, "allow") };
    if (command_has(call, "--write")) {
        return error_set(e, ERRC_INVALID, "--public applies only to downloads, and cannot be combined with --write");
    }
    struct error unknown = ERROR_INIT;
    const enum errc found = grant_owner_find(&publication.owner, &call->connection, place->bucket, &unknown);
    (void)found; /* a tenant has no access to the admin API, and needs none */
    if (policy_change(&publication, e) == ERRC_OK) {
        exposure_test(&publication);
        const enum errc rc = publication.allows ? allowance_check(&publication, e) : denial_check(&publication, e);
        if (rc == ERRC_OK || call->json) {
            (void)admin_answer_print(call, result_make(&publication), publication.allows ? format_allowed : format_denied);
        }
    }
    grant_owner_done(&publication.owner);
    return e->code;
}
