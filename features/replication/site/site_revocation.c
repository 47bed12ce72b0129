#include "features/replication/site/site_revocation.h"

#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/service/service_context.h"

#include <stdio.h>
#include <string.h>

struct revocation {
    enum identity_kind kind;
    struct slice identity_name;
    enum site_part part;
    struct slice part_name;
};

unsigned site_revocation_send(struct site_link *link, const struct site_place *place, struct slice item_name,
                              const struct site_change *change, struct error *e)
{
    const bool has_new_secret = change->part == SITE_PART_KEY && change->here != 0;
    struct enc value = ENC_INIT;
    enc_u8(&value, (uint8_t)(has_new_secret ? SITE_PART_KEY_DISABLED : change->part));
    enc_bytes(&value, change->name);
    const unsigned status =
        site_link_ask(link, (struct site_message){ .ask = SITE_REVOKE, .place = *place, .name = item_name, .value = enc_slice(&value) }, e);
    enc_free(&value);
    return status;
}

/* ---- identities ---- */

static void element_remove(void *elements, size_t element_bytes, uint32_t *count, uint32_t index)
{
    uint8_t *at = (uint8_t *)elements + index * element_bytes;
    (*count)--;
    memmove(at, at + element_bytes, (*count - index) * element_bytes);
}

static void name_remove(struct slice *names, uint32_t *count, struct slice name)
{
    for (uint32_t i = 0; i < *count; i++) {
        if (slice_equal(names[i], name)) {
            element_remove(names, sizeof(*names), count, i);
            return;
        }
    }
}

static void inline_remove(struct identity *holder, struct slice name)
{
    for (uint32_t i = 0; i < holder->inline_count; i++) {
        if (slice_equal(holder->inlines[i].name, name)) {
            element_remove(holder->inlines, sizeof(holder->inlines[0]), &holder->inline_count, i);
            return;
        }
    }
}

static void key_revoke(struct users_change *change, const struct revocation *revocation)
{
    struct identity *user = &change->target;
    const struct slice access_key = revocation->part_name;
    uint32_t index = 0;
    while (index < user->key_count && !slice_equal(user->keys[index].access_key, access_key)) {
        index++;
    }
    if (index == user->key_count) {
        return;
    }
    if (revocation->part == SITE_PART_KEY_DISABLED) {
        user->keys[index].disabled = true;
        return;
    }
    (void)snprintf(change->access_key, sizeof(change->access_key), "%.*s", (int)access_key.len, (const char *)access_key.data);
    change->afterwards = change->process->hooks->key_deleted;
    element_remove(user->keys, sizeof(user->keys[0]), &user->key_count, index);
}

/* It errs on the side of true, and so does not parse. */
static bool text_may_deny(struct slice text)
{
    return memmem(text.data, text.len, "Deny", 4) != NULL || memmem(text.data, text.len, "\\u00", 4) != NULL;
}

static bool is_unreadable(const struct identity *identity)
{
    return identity != NULL && identity->damage != ERRC_OK && !identity->canned;
}

static bool policy_may_deny(struct identity_set *set, struct slice name)
{
    const struct identity *policy = identity_set_find(set, IDENTITY_POLICY, name);
    return is_unreadable(policy) || (policy != NULL && text_may_deny(policy->text));
}

static bool group_may_deny(struct identity_set *set, struct slice name)
{
    const struct identity *group = identity_set_find(set, IDENTITY_GROUP, name);
    bool may_deny = is_unreadable(group);
    for (uint32_t i = 0; group != NULL && i < group->attached_count; i++) {
        may_deny |= policy_may_deny(set, group->attached[i]);
    }
    for (uint32_t i = 0; group != NULL && i < group->inline_count; i++) {
        may_deny |= text_may_deny(group->inlines[i].text);
    }
    return may_deny;
}

/* The other site may have replaced that Deny by another one, which is not sent. Both sites would then be stricter than the result. */
static bool removes_deny(struct identity_set *set, const struct identity *holder, const struct revocation *revocation)
{
    if (revocation->part == SITE_PART_ATTACHED) {
        return policy_may_deny(set, revocation->part_name);
    }
    if (revocation->part == SITE_PART_GROUP) {
        return group_may_deny(set, revocation->part_name);
    }
    for (uint32_t i = 0; revocation->part == SITE_PART_INLINE && i < holder->inline_count; i++) {
        if (slice_equal(holder->inlines[i].name, revocation->part_name)) {
            return text_may_deny(holder->inlines[i].text);
        }
    }
    return false;
}

static enum errc revocation_decide(struct users_change *change)
{
    const struct revocation *revocation = change->data;
    const struct identity *found = identity_set_find(change->set, revocation->kind, revocation->identity_name);
    struct identity *target = &change->target;
    if (found == NULL || found->damage != ERRC_OK) { /* an unreadable record grants nothing */
        *target = (struct identity){ .kind = revocation->kind, .name = revocation->identity_name };
        change->same = true;
        return ERRC_OK;
    }
    *target = *found;
    if (removes_deny(change->set, found, revocation)) {
        LOG_WARN(log_event("site_revocation_skipped"), log_slice("identity", revocation->identity_name),
                 log_slice("name", revocation->part_name));
        change->same = true;
        return ERRC_OK;
    }
    switch (revocation->part) {
    case SITE_PART_IDENTITY:
        change->remove = target->kind == IDENTITY_ROLE || target->kind == IDENTITY_MAPPING;
        target->disabled = true;
        return ERRC_OK;
    case SITE_PART_DISABLED:
        target->disabled = true;
        return ERRC_OK;
    case SITE_PART_SUSPENDED:
        target->suspends_account = target->owns_account;
        return ERRC_OK;
    case SITE_PART_KEY:
    case SITE_PART_KEY_DISABLED:
        key_revoke(change, revocation);
        return ERRC_OK;
    case SITE_PART_ATTACHED:
        name_remove(target->attached, &target->attached_count, revocation->part_name);
        return ERRC_OK;
    case SITE_PART_GROUP:
        name_remove(target->groups, &target->group_count, revocation->part_name);
        return ERRC_OK;
    case SITE_PART_INLINE:
        inline_remove(target, revocation->part_name);
        return ERRC_OK;
    default:
        return error_set(change->e, ERRC_INVALID, "it does not know this kind of revocation");
    }
}

static unsigned identity_revoke(struct service_context *process, const struct site_message *message, struct error *e)
{
    struct dec value = dec_of(message->value);
    struct revocation revocation = { .part = (enum site_part)dec_u8(&value) };
    revocation.part_name = dec_bytes(&value);
    if (!dec_done(&value) || !identity_record_name_split(message->name, &revocation.kind, &revocation.identity_name)) {
        return server_fail(e, 400, "it cannot read a revocation");
    }
    uint64_t wait_ms = 0; /* the admin thread does not wait for the gateways, which all follow within a few seconds */
    const struct users_changer changer = { .process = process, .data = &revocation, .decide = revocation_decide, .ret_wait_ms = &wait_ms };
    return http_status_of_refusal(users_change_make(&changer, e));
}

/* ---- buckets ---- */

static unsigned bucket_policy_remove(struct service_context *process, struct slice bucket, struct error *e)
{
    META_CALL(call);
    if (meta_call_bucket(process, &call, bucket, e) != ERRC_OK) {
        return 503;
    }
    if (call.op.buckets.count == 0) {
        return 200;
    }
    const struct meta_command command = {
        .type = META_CMD_DOCUMENT_PUT,
        .document_put = { .bucket_id = call.op.buckets.buckets[0].id, .document.kind = META_DOC_POLICY, .remove = true },
    };
    return http_status_of(meta_call_require(process, &command, "the removal of a bucket policy", e));
}

unsigned site_revocation_apply(struct service_context *process, const struct site_message *message, struct error *e)
{
    if (message->place.scope == SITE_IDENTITIES) {
        return identity_revoke(process, message, e);
    }
    if (message->place.scope == SITE_DOCUMENTS && message->name.len == 1 && message->name.data[0] == META_DOC_POLICY) {
        return bucket_policy_remove(process, message->place.bucket, e);
    }
    return server_fail(e, 400, "it does not know this kind of revocation");
}
