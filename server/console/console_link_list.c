/* Each user's list of share links: entering a new link, showing the list, and revoking a link. */
#include "common/base/hex.h"
#include "features/identity/store/users_change.h"
#include "features/service/service_context.h"
#include "gateway/access/share_links.h"
#include "server/console/console_actions.h"

#define ID_BYTES_MAX    64
#define SWEPT_LISTS_MAX 4
#define KEPT_MS         (30 * UINT64_C(86400000)) /* after expiry, so that a clock that is ahead for a while destroys no link */

struct list_change {
    struct query_call *call;
    const struct share_link *added; /* NULL: none */
    struct slice removed_id;
};

/* Finds a list in which every link expired long ago. */
struct sweep {
    struct users_change *change;
    unsigned seen_count;
    struct slice found;
};

static struct slice list_text(struct identity_set *set, struct slice name)
{
    const struct identity *list = identity_set_find(set, IDENTITY_REVOCATIONS, name);
    return list != NULL ? list->text : SLICE_EMPTY;
}

/* A key with a policy of its own must not learn of files that only the user's other keys can reach. */
static bool link_is_visible(const struct query_call *call, const struct share_link *link)
{
    const struct principal *caller = call->principal;
    return !caller->limits[PRINCIPAL_KEY_POLICY].applies || slice_equal(link->parent_key, caller->session->parent_key);
}

static uint64_t forgotten_until_ms(const struct users_change *change)
{
    return change->now_ms > KEPT_MS ? change->now_ms - KEPT_MS : 0;
}

static bool on_swept_list(void *data, const struct identity *list)
{
    struct sweep *sweep = data;
    const struct list_change *asked = sweep->change->data;
    struct enc alive = ENC_INIT;
    if (!slice_starts(list->name, slice_str(SHARE_LINKS_NAME_PREFIX))) {
        return false;
    }
    share_links_copy(list->text, SLICE_EMPTY, forgotten_until_ms(sweep->change), &alive);
    if (alive.len == 0 && list->damage == ERRC_OK && !slice_equal(list->name, sweep->change->target.name)) {
        sweep->found = arena_copy(&asked->call->arena, list->name);
    }
    enc_free(&alive);
    return sweep->found.len == 0 && ++sweep->seen_count < SWEPT_LISTS_MAX;
}

static void sweep_from(struct sweep *sweep, const char *place)
{
    char name[SHARE_LINKS_NAME_BYTES], after[IDENTITY_RECORD_NAME_BYTES];
    (void)snprintf(name, sizeof(name), SHARE_LINKS_NAME_PREFIX "%s", place);
    identity_record_name(IDENTITY_REVOCATIONS, slice_str(name), after);
    (void)identity_set_walk(sweep->change->set, identity_term_all(IDENTITY_REVOCATIONS), slice_str(after), on_swept_list, sweep);
}

/* Each new link may delete one expired list, found from a random place, so that those of users who have left do not pile up. */
static struct slice expired_list_find(struct users_change *change)
{
    uint8_t random[4];
    char place[2 * sizeof(random) + 1];
    struct sweep sweep = { .change = change };
    env_random(change->process->env, random, sizeof(random));
    hex_encode(random, sizeof(random), place);
    sweep_from(&sweep, place);
    if (sweep.found.len == 0 && sweep.seen_count < SWEPT_LISTS_MAX) {
        sweep_from(&sweep, "");
    }
    return sweep.found;
}

/* False: the new list is too long. */
static bool list_rewrite(struct users_change *change, struct slice text, uint64_t after_ms)
{
    const struct list_change *asked = change->data;
    enc_reset(&change->list);
    share_links_copy(text, asked->removed_id, after_ms, &change->list);
    if (asked->added != NULL) {
        share_link_append(asked->added, &change->list);
    }
    return change->list.len <= SHARE_LINKS_BYTES_MAX;
}

static enum errc list_decide(struct users_change *change)
{
    const struct list_change *asked = change->data;
    const struct slice name = share_links_name(asked->call->principal->session, change->name), text = list_text(change->set, name);
    struct share_link removed;
    if (asked->added == NULL && !(share_links_find(text, asked->removed_id, &removed) && link_is_visible(asked->call, &removed))) {
        (void)query_fail(asked->call, 404, "NoSuchEntity", "You have no such link. It may have expired or been revoked.");
        return ERRC_DENIED;
    }
    if (!list_rewrite(change, text, forgotten_until_ms(change)) && !list_rewrite(change, text, change->now_ms)) {
        (void)query_fail(asked->call, 409, "LimitExceeded", "You have too many share links. Revoke some, or wait until they expire.");
        return ERRC_DENIED;
    }
    credentials_id_make(change->process->env, "AREV", change->id);
    change->target = (struct identity){ .kind = IDENTITY_REVOCATIONS,
                                        .name = name,
                                        .id = slice_str(change->id),
                                        .created_ms = change->now_ms,
                                        .text = enc_slice(&change->list) };
    change->remove = change->list.len == 0;
    if (asked->added != NULL) {
        change->former_name = expired_list_find(change);
    }
    return ERRC_OK;
}

static bool list_change_make(struct list_change *asked)
{
    struct query_call *call = asked->call;
    const struct users_changer changer = { .process = call->process, .data = asked, .decide = list_decide, .ret_wait_ms = &call->wait_ms };
    struct error e = ERROR_INIT;
    const enum errc rc = users_change_make(&changer, &e);
    return rc == ERRC_OK || (rc != ERRC_DENIED && query_fail_unavailable(call, &e));
}

bool console_link_enter(struct query_call *call, const struct share_link *link)
{
    return list_change_make(&(struct list_change){ .call = call, .added = link });
}

bool console_link_remove(struct query_call *call, struct slice id)
{
    return list_change_make(&(struct list_change){ .call = call, .removed_id = id });
}

bool console_link_revoke(struct query_call *call, struct identity_set *set)
{
    const char *id;
    (void)set;
    return query_text_check(call, "LinkId", 1, ID_BYTES_MAX, "", &id) && console_link_remove(call, slice_str(id)) &&
           console_answer(call, json_object());
}

/* A changed password renews its key's time of creation. The links of root and of federated users depend on no key of a user. */
static bool link_has_lost_key(struct identity_set *set, const struct session_token *session, const struct share_link *link)
{
    const struct session_token maker = { .source = session->source, .parent_key = link->parent_key };
    if (session->kind != SESSION_USER || session->source.len == 0) {
        return false;
    }
    const struct identity_key *key = console_parent_key(set, &maker);
    return key == NULL || key->disabled || key->created_ms > link->created_ms;
}

static json_t *link_json(const struct share_link *link, bool has_lost_key)
{
    return json_pack("{s:o,s:o,s:o,s:o,s:I,s:I,s:b}", "id", identity_text_json(link->id), "bucket", identity_text_json(link->bucket), "key",
                     identity_text_json(link->key), "version_id",
                     link->version_id.len > 0 ? identity_text_json(link->version_id) : json_null(), "created_ms",
                     (json_int_t)link->created_ms, "expires_ms", (json_int_t)link->expires_ms, "has_lost_key", has_lost_key);
}

bool console_links_list(struct query_call *call, struct identity_set *set)
{
    char name[SHARE_LINKS_NAME_BYTES];
    struct slice text = list_text(set, share_links_name(call->principal->session, name));
    json_t *links = json_array();
    for (struct share_link link; share_links_next(&text, &link);) {
        if (link.expires_ms > call->now_ms && link_is_visible(call, &link)) {
            (void)json_array_append_new(links, link_json(&link, link_has_lost_key(set, call->principal->session, &link)));
        }
    }
    return console_answer(call, json_pack("{s:o,s:b}", "links", links, "is_kept", users_view_level(set) >= SHARE_LINKS_LEVEL));
}
