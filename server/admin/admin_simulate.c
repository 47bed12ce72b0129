/*
 * Admin verb of `cairn policy simulate`: may somebody do this there, and which statement of which policy says so?
 *
 *   who, what -> the bucket and its documents -> access_decide(), as for a request: it asks for the object or the account's block -> again
 *
 * The answer is that of the one decision (gateway/access/access_decide.h); the list of policies says what each alone says to it. Of the
 * conditions' keys a request has those that the caller names.
 */
#include "gateway/access/access_actions.h"
#include "gateway/access/policy_names.h"
#include "gateway/handlers/access_check.h"
#include "server/admin/admin_api.h"
#include "server/server.h"
#include "server/users/users_change.h"
#include "server/wait.h"

#include "common/base/assert.h"

#include <strings.h>

#define ARENA_BYTES (4u << 20)
#define OPS_MAX 3 /* bucket, object, account */
#define ARN_PREFIX "arn:aws:s3:::"

struct simulation {
    struct server *server;
    struct identity_set *set;
    const struct identity *user;     /* NULL: root, or nobody */
    struct error *e;
    struct arena arena;
    json_t *context;                 /* key: value, or a list of them */
    json_t *says;                    /* what each policy says */

    struct slice bucket, key;
    struct bucket_access *documents; /* NULL: of the service */
    struct access_object object;
    struct public_access_block block;
    struct access_need need;
    struct access_question question;
    struct meta_op ops[OPS_MAX];
    unsigned op_count;
};

/* ---- what the request would have ---- */

static bool context_value(void *data, struct slice key, struct policy_values *ret)
{
    struct simulation *s = data;
    const char *name;
    json_t *value;
    json_object_foreach(s->context, name, value) {
        if (strlen(name) == key.len && strncasecmp(name, (const char *)key.data, key.len) == 0) {
            size_t count = json_is_array(value) ? json_array_size(value) : 1;
            struct slice *items = arena_zalloc(&s->arena, (count + 1) * sizeof(*items));
            for (size_t i = 0; i < count && items != NULL; i++) {
                const char *text = json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
                items[i] = slice_str(text != NULL ? text : "");
            }
            *ret = (struct policy_values){ items, items != NULL ? count : 0 };
            return true;
        }
    }
    return false;
}

static unsigned subject_read(struct simulation *s, const char *resource, const char *action)
{
    struct slice arn = slice_str(resource);
    unsigned kinds;
    if (!slice_starts(arn, slice_str(ARN_PREFIX))) {
        arn = slice_str(arena_format(&s->arena, ARN_PREFIX "%s", resource));
    }
    struct slice name = slice_skip(arn, strlen(ARN_PREFIX));
    const uint8_t *slash = name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    s->bucket = slash == NULL ? name : slice_of(name.data, (size_t)(slash - name.data));
    s->key = slash == NULL ? SLICE_EMPTY : slice_skip(name, s->bucket.len + 1);
    if (s->bucket.len > BUCKET_NAME_BYTES_MAX || s->key.len > KEY_BYTES_MAX) {
        return identity_fail(s->e, 400, "there is no such BUCKET/KEY: a name of a bucket has at most %d bytes, a key %d",
                             BUCKET_NAME_BYTES_MAX, KEY_BYTES_MAX);
    }
    if (strchr(action, '*') != NULL || strchr(action, '?') != NULL || !policy_action_kinds(slice_str(action), &kinds)) {
        return identity_fail(s->e, 400, "'%.64s' is no action of S3: s3:GetObject, for example", action);
    }
    enum access_on without_key = slice_equal_str(s->bucket, "*") ? ACCESS_ON_SERVICE : ACCESS_ON_BUCKET;
    s->need = access_action_need(action, s->key.len > 0 ? ACCESS_ON_OBJECT : without_key);
    s->question.resource = arn;
    return 200;
}

/* ---- what each policy says ---- */

static void policy_ask(struct simulation *s, const struct policy *policy, struct slice name, const char *of, struct slice holder)
{
    static const char *const effects[] = { "nothing", "allow", "deny" };
    struct policy_request request = { .action = slice_str(s->need.action), .resource = s->question.resource,
                                      .principal = s->question.principal, .value = context_value, .data = s };
    struct policy_decision decision = policy_evaluate(policy, &request);
    json_t *json = json_pack("{s:o,s:s,s:o,s:s}", "policy", identity_text_json(name), "of", of, "name", identity_text_json(holder), "says",
                             effects[decision.effect]);
    if (decision.effect != POLICY_NONE) {
        (void)json_object_set_new(json, "statement", json_integer((json_int_t)decision.statement));
        (void)json_object_set_new(json, "sid", identity_text_json(decision.sid));
    }
    (void)json_array_append_new(s->says, json);
}

static void text_ask(struct simulation *s, struct slice text, struct slice name, const struct identity *holder)
{
    struct policy *policy = NULL;
    struct error unread = ERROR_INIT;
    if (policy_parse(text, &(struct policy_scope){ .kind = POLICY_IDENTITY }, &policy, &unread) == ERRC_OK) {
        policy_ask(s, policy, name, identity_kind_text(holder->kind), holder->name);
        policy_destroy(policy);
    }
}

static void holder_ask(struct simulation *s, const struct identity *holder)
{
    for (uint32_t i = 0; holder != NULL && i < holder->attached_count; i++) {
        const struct identity *policy = identity_set_find(s->set, IDENTITY_POLICY, holder->attached[i]);
        text_ask(s, policy != NULL ? policy->text : SLICE_EMPTY, holder->attached[i], holder);
    }
    for (uint32_t i = 0; holder != NULL && i < holder->inline_count; i++) {
        text_ask(s, holder->inlines[i].text, holder->inlines[i].name, holder);
    }
}

static void policies_ask(struct simulation *s)
{
    holder_ask(s, s->user);
    for (uint32_t i = 0; s->user != NULL && i < s->user->group_count; i++) {
        holder_ask(s, identity_set_find(s->set, IDENTITY_GROUP, s->user->groups[i]));
    }
    if (s->documents != NULL && s->documents->policy != NULL) {
        policy_ask(s, s->documents->policy, slice_str("bucket policy"), "bucket", s->bucket);
    }
}

/* ---- what is there ---- */

/* Answers stay until the end: what was found points into them. */
static struct meta_op *ask(struct simulation *s, const struct meta_query *query)
{
    ASSERT(s->op_count < OPS_MAX);
    struct meta_op *op = &s->ops[s->op_count++];
    return wait_query(&s->server->meta, s->server->completions, &s->arena, op, query, s->e) == ERRC_OK ? op : NULL;
}

static unsigned bucket_find(struct simulation *s)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = s->bucket, .from = ACCESS_DOCUMENTS };
    const struct meta_op *op = ask(s, &query);
    if (op == NULL) {
        return 503;
    }
    if (op->documents.outcome != META_OK) {
        return identity_fail(s->e, 404, "there is no bucket '%.*s'", (int)s->bucket.len, (const char *)s->bucket.data);
    }
    const struct bucket_documents documents = access_documents(&op->documents);
    s->documents = bucket_access_create(s->bucket, &documents);
    s->question.bucket = s->documents;
    s->question.bucket_owner = op->documents.bucket.owner;
    return 200;
}

/* Reading one that isn't there is decided as if the bucket's owner had just written it: the question is about rights. */
static unsigned object_find(struct simulation *s)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = s->bucket, .key = s->key };
    const struct meta_op *op = ask(s, &query);
    if (op == NULL) {
        return 503;
    }
    s->object.exists = op->object.outcome == META_OK || s->need.object_acl != 0;
    s->object.owner = op->object.row.owner.len > 0 ? op->object.row.owner : s->question.bucket_owner;
    s->object.acl = op->object.attributes.acl;
    s->question.object = &s->object;
    return 200;
}

static unsigned account_find(struct simulation *s)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(&s->arena, s->question.bucket_owner) };
    const struct meta_op *op = ask(s, &query);
    if (op == NULL) {
        return 503;
    }
    if (op->setting.outcome == META_OK) {
        s->block = public_access_block_parse(op->setting.value);
    }
    s->question.account_block = &s->block;
    return 200;
}

static bool policy_allows(const struct simulation *s)
{
    size_t index;
    const json_t *policy;
    json_array_foreach(s->says, index, policy) {
        if (strcmp(json_string_value(json_object_get(policy, "says")), "allow") == 0) {
            return true;
        }
    }
    return false;
}

/* Why it is allowed though no policy does. */
static const char *other_reason(const struct simulation *s)
{
    return s->question.principal->kind == PRINCIPAL_ROOT ? "root may do what no Deny forbids" : "a grant of an ACL allows it";
}

static unsigned decide(struct simulation *s, json_t **ret_json)
{
    unsigned status = s->need.on == ACCESS_ON_SERVICE ? 200 : bucket_find(s);
    enum access_verdict verdict = ACCESS_ASK_OBJECT;
    const char *why = NULL;
    while (status == 200 && (verdict == ACCESS_ASK_OBJECT || verdict == ACCESS_ASK_ACCOUNT)) {
        verdict = access_decide(&s->question, &s->need, &why);
        status = verdict == ACCESS_ASK_OBJECT ? object_find(s) : verdict == ACCESS_ASK_ACCOUNT ? account_find(s) : 200;
    }
    if (status != 200) {
        return status;
    }
    policies_ask(s);
    *ret_json = json_pack("{s:b,s:s,s:o,s:O}", "allowed", verdict == ACCESS_ALLOWED, "action", s->need.action, "resource",
                          identity_text_json(s->question.resource), "policies", s->says);
    if (verdict == ACCESS_ALLOWED) {
        why = policy_allows(s) ? NULL : other_reason(s);
    }
    if (why != NULL) {
        (void)json_object_set_new(*ret_json, "why", json_string(why));
    }
    return 200;
}

/* ---- who ---- */

/* "root", "-" for a request without a signature, or a user's name. The principal belongs to the set, or is a reference. */
static unsigned principal_find(struct simulation *s, const char *name)
{
    if (strcmp(name, ACCOUNT_ROOT_NAME) == 0) {
        s->question.principal = s->server->root;
        return 200;
    }
    if (strcmp(name, "-") == 0) {
        s->question.principal = principal_anonymous(); /* static: the reference need not come back */
        return 200;
    }
    s->user = identity_set_find(s->set, IDENTITY_USER, slice_str(name));
    if (s->user == NULL) {
        return identity_fail(s->e, 404, "there is no user '%.64s': see 'cairn user list'", name);
    }
    if (s->user->damage != ERRC_OK || identity_is_refused(s->set, s->user) || s->user->disabled) {
        return identity_fail(s->e, 409, "the keys of '%.64s' are refused: see 'cairn user show'", name);
    }
    s->question.principal = identity_principal(s->set, s->user);
    return 200;
}

static json_t *simulate(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct simulation s = { .server = query->server, .set = set, .e = e, .context = json_object_get(query->body, "context"),
                            .says = json_array(), .question = { .accepts_charge = true, .value = context_value } };
    json_t *json = NULL;
    arena_init(&s.arena, ARENA_BYTES);
    s.question.data = &s;
    *ret_status = principal_find(&s, identity_body_text(query, "user"));
    if (*ret_status == 200) {
        *ret_status = subject_read(&s, identity_body_text(query, "resource"), identity_body_text(query, "action"));
    }
    if (*ret_status == 200) {
        *ret_status = decide(&s, &json);
    }
    for (unsigned i = 0; i < s.op_count; i++) {
        meta_op_release(&s.ops[i]);
    }
    bucket_access_unref(s.documents);
    json_decref(s.says);
    arena_done(&s.arena);
    return json;
}

unsigned admin_policy_simulate(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, simulate, ret_json, e);
}
