/*
 * What belongs to which account: the index of its buckets, and the buckets at remotes that it replicates into.
 *
 * Both are derived from the existing buckets by the command that raises the cluster to level 11, in one batch.
 */
#include "metadata/machine/machine_state.h"

#include "common/base/level.h"
#include "common/messages/metadata_targets.h"

#include <stdlib.h>

void apply_owned_bucket_put(struct apply *a, const struct meta_bucket *bucket)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    key_owned_bucket(&key, bucket->owner, bucket->name);
    record_alias_encode(record, bucket->id);
    apply_put(a, &key, record);
}

static void owners_put(struct apply *a, struct slice setting, struct slice accounts)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    key_table_raw(&key, TABLE_SETTING, setting.data, setting.len);
    record_bytes_encode(record, accounts);
    apply_put(a, &key, record);
}

enum errc apply_targets_get(struct apply *a, const char *setting, struct enc *record, struct target_list *ret)
{
    struct key key;
    struct slice bytes;
    key_table_raw(&key, TABLE_SETTING, setting, strlen(setting));
    const enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK || record_bytes_decode(enc_slice(record), &bytes) != ERRC_OK ||
        target_list_decode(bytes, &a->m->arena, ret) != ERRC_OK) {
        *ret = (struct target_list){ .count = 0 };
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* A remote that was removed since the gateway checked the rules has only its name. */
static struct slice owners_setting(const struct target_list *remotes, const struct meta_destination *destination,
                                   char ret_name[META_DESTINATION_SETTING_BYTES])
{
    char room[REMOTE_SERVICE_BYTES];
    const struct target *remote = target_list_find(remotes, destination->remote);
    return meta_destination_setting(remote != NULL ? remote_service(remote, room) : destination->remote, destination->bucket, ret_name);
}

/* NOT_FOUND: nobody has claimed it. */
static enum errc owners_check(struct apply *a, struct slice setting)
{
    struct enc *record = machine_record(a->m);
    struct key key;
    struct slice accounts;
    key_table_raw(&key, TABLE_SETTING, setting.data, setting.len);
    const enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (record_bytes_decode(enc_slice(record), &accounts) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "the accounts of a destination");
    }
    if (!meta_accounts_admit(accounts, a->bucket->bucket.owner)) {
        apply_outcome(a, META_FOREIGN);
    }
    return ERRC_OK;
}

/* No address proves that two remotes are different stores, so a name that is another account's at any remote cannot be claimed. */
static enum errc destination_claim(struct apply *a, const struct target_list *remotes, struct slice bucket, struct slice setting)
{
    enum errc rc = owners_check(a, setting);
    if (rc != ERRC_NOT_FOUND) {
        return rc;
    }
    for (uint32_t i = 0; i < remotes->count && machine_level(a->m) >= LEVEL_MACHINES; i++) {
        char room[REMOTE_SERVICE_BYTES], name[META_DESTINATION_SETTING_BYTES];
        rc = owners_check(a, meta_destination_setting(remote_service(&remotes->targets[i], room), bucket, name));
        if (rc != ERRC_NOT_FOUND && (rc != ERRC_OK || !apply_ok(a))) {
            return rc;
        }
    }
    owners_put(a, setting, a->bucket->bucket.owner);
    a->limit_changes[META_LIMIT_DESTINATIONS]++;
    return ERRC_OK;
}

enum errc apply_destinations_claim(struct apply *a, const struct meta_plan *plan)
{
    char settings[META_SLOT_MIRROR][META_DESTINATION_SETTING_BYTES] = { "" };
    struct target_list remotes;
    enum errc rc = apply_targets_get(a, REMOTES_SETTING, machine_scratch(a->m), &remotes);
    for (unsigned slot = 0; rc == ERRC_OK && apply_ok(a) && slot < META_SLOT_MIRROR; slot++) {
        if (plan->slots[slot].remote.len == 0) {
            continue;
        }
        const struct slice setting = owners_setting(&remotes, &plan->slots[slot], settings[slot]);
        unsigned first = 0;
        while (!slice_equal_str(setting, settings[first])) {
            first++;
        }
        if (first == slot) { /* a bucket that is named through two remotes counts once */
            rc = destination_claim(a, &remotes, plan->slots[slot].bucket, setting);
        }
    }
    return rc;
}

/* ---- the upgrade ---- */

/* Padded with zeros, so that sorting the bytes groups the accounts of one destination. */
struct claim {
    char setting[META_DESTINATION_SETTING_BYTES];
    uint8_t account[META_ACCOUNT_ID_BYTES];
};

static int claim_order(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct claim));
}

static enum errc bucket_upgrade(struct apply *a, struct slice record, const struct target_list *remotes, struct enc *claims)
{
    struct meta_bucket bucket;
    struct meta_plan plan;
    if (record_bucket_decode(record, &bucket) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket");
    }
    apply_owned_bucket_put(a, &bucket);
    const enum errc rc = apply_plan_get(a, &bucket, machine_record(a->m), &plan);
    for (unsigned slot = 0; rc == ERRC_OK && slot < META_SLOT_MIRROR; slot++) {
        struct claim claim = { .setting = "" };
        if (plan.slots[slot].remote.len > 0 && bucket.owner.len == sizeof(claim.account)) {
            (void)owners_setting(remotes, &plan.slots[slot], claim.setting);
            memcpy(claim.account, bucket.owner.data, sizeof(claim.account));
            enc_raw(claims, &claim, sizeof(claim));
        }
    }
    return rc;
}

/* A destination that several accounts use stays shared among them. */
static void claims_put(struct apply *a, struct claim *claims, size_t count)
{
    struct enc *accounts = machine_scratch(a->m);
    qsort(claims, count, sizeof(*claims), claim_order);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || claim_order(&claims[i - 1], &claims[i]) != 0) {
            enc_raw(accounts, claims[i].account, sizeof(claims[i].account));
        }
        if (i + 1 == count || strcmp(claims[i].setting, claims[i + 1].setting) != 0) {
            owners_put(a, slice_str(claims[i].setting), enc_slice(accounts));
            enc_reset(accounts);
        }
    }
}

enum errc apply_owners_upgrade(struct apply *a)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    struct enc claims = ENC_INIT;
    struct target_list remotes;
    enum errc rc = apply_targets_get(a, REMOTES_SETTING, machine_scratch(a->m), &remotes);
    apply_owned_bucket_put(a, &(struct meta_bucket){ .id = UINT64_MAX }); /* tells queries that the index is complete */
    key_begin(&first, TABLE_BUCKET);
    key_begin(&end, TABLE_BUCKET + 1);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        rc = bucket_upgrade(a, kv->vt->iterator_value(it), &remotes, &claims);
    }
    if (rc == ERRC_OK) {
        rc = kv->vt->iterator_error(it, a->e);
    }
    kv->vt->iterator_destroy(it);
    if (rc == ERRC_OK && claims.len > 0) {
        claims_put(a, (struct claim *)claims.data, claims.len / sizeof(struct claim));
    }
    enc_free(&claims);
    return rc;
}
