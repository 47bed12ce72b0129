#include "common/messages/metadata_history.h"

#include "common/base/for_each.h"
#include "common/messages/fields.h"

#include <string.h>

/* ---- questions ---- */

struct history_mark history_mark_at(const struct history *history, uint64_t index)
{
    if (history->lead_count == 0) {
        return (struct history_mark){ .nonce = 0 };
    }
    const struct history_lead *last = &history->leads[history->lead_count - 1];
    return (struct history_mark){ history->era, last->nonce, last->first_index, index };
}

static const struct history_lead *lead_find(const struct history *history, uint64_t nonce)
{
    for (uint32_t i = history->lead_count; i > 0; i--) {
        if (history->leads[i - 1].nonce == nonce) {
            return &history->leads[i - 1];
        }
    }
    return NULL;
}

/* Either side may be in the middle of the entry that begins a lead, so equal indexes prove nothing. */
enum history_verdict history_judge(const struct history *history, uint64_t index, struct history_mark mark)
{
    if (mark.nonce == 0 || history->lead_count == 0 || mark.index <= history->leads[0].first_index) {
        return HISTORY_UNKNOWN;
    }
    const struct history_lead *lead = lead_find(history, mark.nonce);
    if (lead == NULL) {
        return mark.first_index < index ? HISTORY_DIFFERS : HISTORY_IS_BEHIND;
    }
    if (lead == &history->leads[history->lead_count - 1]) {
        return mark.index <= index ? HISTORY_CONTAINS : HISTORY_IS_BEHIND;
    }
    return mark.index <= lead[1].first_index ? HISTORY_CONTAINS : HISTORY_DIFFERS;
}

bool history_is_disproved(const struct history *history, uint64_t index, struct history_mark mark)
{
    const enum history_verdict verdict = history_judge(history, index, mark);
    return mark.era >= history->era && (verdict == HISTORY_DIFFERS || verdict == HISTORY_IS_BEHIND);
}

/* The first lead of `history` within the span of `reference` that is not among the leads of `reference`. */
static const struct history_lead *foreign_lead_find(const struct history *history, const struct history *reference)
{
    FOR_EACH_OF (lead, history->leads, history->lead_count) {
        if (lead->first_index >= reference->leads[0].first_index && lead_find(reference, lead->nonce) == NULL) {
            return lead;
        }
    }
    return NULL;
}

const struct history_lead *history_fork_find(const struct history *one, const struct history *other)
{
    if (one->lead_count == 0 || other->lead_count == 0) {
        return NULL;
    }
    const struct history_lead *ones = foreign_lead_find(one, other), *others = foreign_lead_find(other, one);
    return ones == NULL || (others != NULL && others->first_index < ones->first_index) ? others : ones;
}

bool history_has_keeper(const struct history *history, struct node_id voter)
{
    FOR_EACH_OF (keeper, history->keepers, history->keeper_count) {
        if (node_id_equal(*keeper, voter)) {
            return true;
        }
    }
    return false;
}

/* ---- changes ---- */

void history_lead_add(struct history *history, struct history_lead lead)
{
    if (history->lead_count == HISTORY_LEADS_MAX) {
        memmove(history->leads, history->leads + 1, --history->lead_count * sizeof(lead));
    }
    history->leads[history->lead_count++] = lead;
}

void history_keeper_add(struct history *history, struct node_id voter)
{
    if (history->keeper_count == HISTORY_KEEPERS_MAX) {
        memmove(history->keepers, history->keepers + 1, --history->keeper_count * sizeof(voter));
    }
    history->keepers[history->keeper_count++] = voter;
}

void history_keeper_remove(struct history *history, struct node_id voter)
{
    uint32_t count = 0;
    FOR_EACH_OF (keeper, history->keepers, history->keeper_count) {
        if (!node_id_equal(*keeper, voter)) {
            history->keepers[count++] = *keeper;
        }
    }
    history->keeper_count = count;
}

/* ---- bytes ---- */

/* clang-format off */
static FIELDS(history_lead,
    U64(history_lead, nonce),
    UINT(history_lead, first_index),
    UINT(history_lead, written_ms));
static FIELDS(node_id, RAW(node_id, bytes));
static FIELDS(history,
    UINT(history, era),
    LIST(history, lead_count, leads, HISTORY_LEADS_MAX, history_lead),
    BOOL(history, is_forked),
    RAW(history, witness.bytes),
    LIST(history, keeper_count, keepers, HISTORY_KEEPERS_MAX, node_id));

FIELDS(history_mark,
    U64(history_mark, era),
    U64(history_mark, nonce),
    U64(history_mark, first_index),
    U64(history_mark, index));
static FIELDS(history_check, LIST(history_check, count, marks, HISTORY_MARKS_MAX, history_mark));
static FIELDS(history_check_reply,
    BOOL(history_check_reply, is_accepted),
    BOOL(history_check_reply, keeps_shards),
    PART(history_check_reply, mark, history_mark));
/* clang-format on */

FIELDS_MESSAGE(history_mark)
FIELDS_MESSAGE(history_check)
FIELDS_MESSAGE(history_check_reply)

void history_encode(struct enc *enc, const struct history *in)
{
    fields_encode(enc, &history_fields, in);
}

enum errc history_decode(struct slice bytes, struct history *ret)
{
    *ret = (struct history){ .era = 0 };
    return bytes.len == 0 ? ERRC_OK : fields_decode(bytes, NULL, &history_fields, ret, sizeof(*ret));
}
