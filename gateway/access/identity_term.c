#include "gateway/access/identity_term.h"

#include "common/base/digest.h"
#include "common/messages/lifecycle_pause.h"

#define TEXT_BYTES_MAX 2048 /* nothing that a record has is so long: what is cut off finds none */

enum letters { AS_GIVEN, ANY_CASE };

static struct identity_term term_of(char what, unsigned kind, struct slice account, struct slice text, enum letters letters)
{
    uint8_t bytes[2 + ACCOUNT_NUMBER_BYTES + TEXT_BYTES_MAX], hash[SHA256_BYTES];
    struct identity_term term;
    size_t len = 0;
    bytes[len++] = (uint8_t)what;
    bytes[len++] = (uint8_t)kind;
    for (size_t i = 0; i < ACCOUNT_NUMBER_BYTES; i++) {
        bytes[len++] = account.len == ACCOUNT_NUMBER_BYTES ? account.data[i] : 0;
    }
    for (size_t i = 0; i < text.len && i < TEXT_BYTES_MAX; i++) {
        const bool folds = letters == ANY_CASE && text.data[i] >= 'A' && text.data[i] <= 'Z';
        bytes[len++] = folds ? text.data[i] | 0x20 : text.data[i];
    }
    sha256_once(bytes, len, hash);
    memcpy(term.bytes, hash, sizeof(term.bytes));
    return term;
}

struct identity_term identity_term_name(enum identity_kind kind, struct slice name)
{
    return term_of('n', kind, SLICE_EMPTY, name, ANY_CASE);
}

struct identity_term identity_term_in_account(struct slice account, enum identity_kind kind, struct slice short_name)
{
    return term_of('i', kind, account, short_name, ANY_CASE);
}

struct identity_term identity_term_subject(struct slice account, enum identity_kind kind, struct slice subject)
{
    return term_of('s', kind, account, subject, AS_GIVEN);
}

struct identity_term identity_term_key(struct slice access_key)
{
    return term_of('k', 0, SLICE_EMPTY, access_key, AS_GIVEN);
}

struct identity_term identity_term_owner(struct slice canonical_id)
{
    return term_of('o', 0, SLICE_EMPTY, canonical_id, AS_GIVEN);
}

struct identity_term identity_term_email(struct slice email)
{
    return term_of('e', 0, SLICE_EMPTY, email, ANY_CASE);
}

struct identity_term identity_term_all(enum identity_kind kind)
{
    return term_of('a', kind, SLICE_EMPTY, SLICE_EMPTY, AS_GIVEN);
}

struct identity_term identity_term_all_in(struct slice account, enum identity_kind kind)
{
    return term_of('l', kind, account, SLICE_EMPTY, AS_GIVEN);
}

struct identity_term identity_term_having(enum identity_kind kind, struct slice name)
{
    return term_of('h', kind, SLICE_EMPTY, name, ANY_CASE);
}

struct identity_term identity_term_bounded_by(struct slice policy)
{
    return term_of('b', IDENTITY_POLICY, SLICE_EMPTY, policy, ANY_CASE);
}

static void unique_terms_add(const struct identity *identity, struct identity_terms *ret)
{
    ret->all[ret->count++] = identity_term_in_account(identity->account, identity->kind, identity_short_name(identity->name));
    if (identity->subject.len > 0) {
        ret->all[ret->count++] = identity_term_subject(identity->account, identity->kind, identity->subject);
    }
    for (uint32_t i = 0; i < identity->key_count; i++) {
        ret->all[ret->count++] = identity_term_key(identity->keys[i].access_key);
    }
    if (identity->owns_account) {
        char canonical_id[CANONICAL_ID_BYTES + 1];
        account_canonical_id(identity->account, canonical_id);
        ret->all[ret->count++] = identity_term_owner(slice_str(canonical_id));
        if (identity->pauses_lifecycle) {
            const struct lifecycle_pause_term pause = lifecycle_pause_term_of(slice_str(canonical_id));
            memcpy(ret->all[ret->count++].bytes, pause.bytes, IDENTITY_TERM_BYTES);
        }
    }
    if (identity->owns_account && identity->email.len > 0) {
        ret->all[ret->count++] = identity_term_email(identity->email);
    }
}

void identity_terms_of(const struct identity *identity, struct identity_terms *ret)
{
    const bool is_open = identity->account.len > 0;
    ret->count = 0;
    ret->all[ret->count++] = identity_term_name(identity->kind, identity->name);
    if (is_open) {
        unique_terms_add(identity, ret);
    }
    ret->unique_count = ret->count;
    ret->all[ret->count++] = identity_term_all(identity->kind);
    if (is_open) {
        ret->all[ret->count++] = identity_term_all_in(identity->account, identity->kind);
    }
    for (uint32_t i = 0; i < identity->attached_count; i++) {
        ret->all[ret->count++] = identity_term_having(IDENTITY_POLICY, identity->attached[i]);
    }
    for (uint32_t i = 0; i < identity->group_count; i++) {
        ret->all[ret->count++] = identity_term_having(IDENTITY_GROUP, identity->groups[i]);
    }
    if (identity->boundary.len > 0) {
        ret->all[ret->count++] = identity_term_bounded_by(identity->boundary);
    }
}

bool identity_terms_have(const struct identity_terms *terms, struct identity_term term)
{
    for (uint32_t i = 0; i < terms->count; i++) {
        if (memcmp(&terms->all[i], &term, sizeof(term)) == 0) {
            return true;
        }
    }
    return false;
}
