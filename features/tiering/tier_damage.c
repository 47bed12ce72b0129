#include "features/tiering/tier_damage.h"

#include "features/service/meta_call.h"

#include <inttypes.h>
#include <stdio.h>

#define VERSION         1
#define DAMAGE_SETTING  "tier-damage"
#define SUSPECT_SETTING "tier-suspect"
#define NAME_BYTES      32

const struct damaged_bundle *tier_damage_find(const struct tier_damage *damage, struct extent_id id)
{
    for (unsigned i = 0; i < damage->count; i++) {
        if (extent_id_equal(damage->bundles[i].id, id)) {
            return &damage->bundles[i];
        }
    }
    return NULL;
}

void tier_damage_remove(struct tier_damage *damage, struct extent_id id)
{
    const struct damaged_bundle *found = tier_damage_find(damage, id);
    if (found != NULL) {
        damage->bundles[found - damage->bundles] = damage->bundles[--damage->count];
    }
}

bool tier_damage_add(struct tier_damage *damage, struct damaged_bundle bundle)
{
    tier_damage_remove(damage, bundle.id);
    if (damage->count == TIER_DAMAGE_LISTED_MAX) {
        return false;
    }
    damage->bundles[damage->count++] = bundle;
    return true;
}

void damage_overflow_extend(struct damage_overflow *overflow, struct extent_id id)
{
    if (extent_id_is_zero(overflow->first) || memcmp(id.bytes, overflow->first.bytes, ID_BYTES) < 0) {
        overflow->first = id;
    }
    if (memcmp(id.bytes, overflow->last.bytes, ID_BYTES) > 0) {
        overflow->last = id;
    }
    if (overflow->count == 0) {
        overflow->count = 1;
    }
}

bool damage_overflow_covers(const struct damage_overflow *overflow, struct extent_id id)
{
    return memcmp(id.bytes, overflow->first.bytes, ID_BYTES) >= 0 && memcmp(id.bytes, overflow->last.bytes, ID_BYTES) <= 0;
}

void tier_damage_encode(struct enc *out, const struct tier_damage *damage)
{
    enc_u8(out, VERSION);
    enc_u64(out, damage->scrubbed_wall_ms);
    enc_u8(out, damage->has_scrub_failed);
    enc_raw(out, damage->sampled.bytes, ID_BYTES);
    enc_u64(out, damage->overflow.count);
    enc_raw(out, damage->overflow.first.bytes, ID_BYTES);
    enc_raw(out, damage->overflow.last.bytes, ID_BYTES);
    for (unsigned i = 0; i < damage->count; i++) {
        enc_raw(out, damage->bundles[i].id.bytes, ID_BYTES);
        enc_u8(out, damage->bundles[i].is_missing);
    }
}

bool tier_damage_decode(struct slice bytes, struct tier_damage *ret)
{
    struct dec in = dec_of(bytes);
    *ret = (struct tier_damage){ .count = 0 };
    if (dec_u8(&in) != VERSION) {
        return bytes.len == 0;
    }
    ret->scrubbed_wall_ms = dec_u64(&in);
    ret->has_scrub_failed = dec_u8(&in) != 0;
    dec_copy(&in, ret->sampled.bytes, ID_BYTES);
    ret->overflow.count = dec_u64(&in);
    dec_copy(&in, ret->overflow.first.bytes, ID_BYTES);
    dec_copy(&in, ret->overflow.last.bytes, ID_BYTES);
    for (; dec_left(&in) > 0 && ret->count < TIER_DAMAGE_LISTED_MAX; ret->count++) {
        dec_copy(&in, ret->bundles[ret->count].id.bytes, ID_BYTES);
        ret->bundles[ret->count].is_missing = dec_u8(&in) != 0;
    }
    return dec_done(&in);
}

static const char *name_of(const char *setting, uint64_t tier, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, "%s/%016" PRIx64, setting, tier);
    return name;
}

enum errc tier_damage_load(const struct service_context *process, uint64_t tier, struct tier_damage *ret, struct error *e)
{
    META_CALL(call);
    char name[NAME_BYTES];
    const enum errc rc = meta_call_setting(process, &call, name_of(DAMAGE_SETTING, tier, name), e);
    return tier_damage_decode(call.op.setting.value, ret) ? rc : error_set(e, ERRC_CORRUPT, "the setting %s cannot be read", name);
}

enum errc tier_damage_store(const struct service_context *process, uint64_t tier, const struct tier_damage *damage, struct error *e)
{
    char name[NAME_BYTES];
    struct enc value = ENC_INIT;
    tier_damage_encode(&value, damage);
    const enum errc rc = meta_setting_write(process, name_of(DAMAGE_SETTING, tier, name), enc_slice(&value), e);
    enc_free(&value);
    return rc;
}

enum errc tier_suspect_store(const struct service_context *process, uint64_t tier, struct extent_id id)
{
    char name[NAME_BYTES];
    return meta_setting_write(process, name_of(SUSPECT_SETTING, tier, name), slice_of(id.bytes, ID_BYTES), NULL);
}

struct extent_id tier_suspect_load(const struct service_context *process, uint64_t tier)
{
    META_CALL(call);
    char name[NAME_BYTES];
    struct extent_id id = { { 0 } };
    if (meta_call_setting(process, &call, name_of(SUSPECT_SETTING, tier, name), NULL) == ERRC_OK && call.op.setting.value.len == ID_BYTES) {
        memcpy(id.bytes, call.op.setting.value.data, ID_BYTES);
    }
    return id;
}
