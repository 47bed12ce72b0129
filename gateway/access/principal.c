#include "gateway/access/principal.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <stdio.h>

#define SHORT_TEXT_BYTES_MAX 128 /* that a journal keeps */

static void stays(struct principal *principal)
{
    (void)principal; /* static */
}

struct principal *principal_anonymous(void)
{
    static struct principal nobody = { .references = 1, .kind = PRINCIPAL_ANONYMOUS, .destroy = stays };
    return principal_ref(&nobody);
}

struct slice principal_short_text(const struct principal *principal)
{
    switch (principal->kind) {
    case PRINCIPAL_ANONYMOUS: return slice_str("anonymous");
    case PRINCIPAL_ROOT: return slice_str(ACCOUNT_ROOT_NAME);
    case PRINCIPAL_USER: return principal_full_name(principal);
    case PRINCIPAL_ROLE:
    case PRINCIPAL_FEDERATED: break;
    }
    const struct slice text = slice_skip(principal->arn, strlen("arn:aws:sts:::") + ACCOUNT_NUMBER_BYTES);
    return slice_of(text.data, text.len < SHORT_TEXT_BYTES_MAX ? text.len : SHORT_TEXT_BYTES_MAX);
}

void account_canonical_id(struct slice account_number, char ret_text[CANONICAL_ID_BYTES + 1])
{
    static const char label[] = "cairn canonical user id ";
    uint8_t hash[SHA256_BYTES];
    struct digest digest;
    digest_init(&digest, DIGEST_SHA256);
    digest_update(&digest, label, sizeof(label) - 1);
    digest_update(&digest, account_number.data, account_number.len);
    digest_final(&digest, hash);
    digest_done(&digest);
    hex_encode(hash, sizeof(hash), ret_text);
}

struct root {
    struct principal principal;
    char number[ACCOUNT_NUMBER_BYTES + 1];
    char canonical_id[CANONICAL_ID_BYTES + 1];
    char arn[sizeof("arn:aws:iam:::root") + ACCOUNT_NUMBER_BYTES];
    char display_name[];
};

static void root_destroy(struct principal *principal)
{
    mem_free(container_of(principal, struct root, principal));
}

struct principal *principal_root(struct slice account_number, struct slice display_name)
{
    ASSERT(account_number.len == ACCOUNT_NUMBER_BYTES);
    struct root *root = mem_zalloc(sizeof(*root) + display_name.len + 1);
    memcpy(root->number, account_number.data, account_number.len);
    memcpy(root->display_name, display_name.data, display_name.len);
    account_canonical_id(account_number, root->canonical_id);
    (void)snprintf(root->arn, sizeof(root->arn), "arn:aws:iam::%s:root", root->number);
    root->principal = (struct principal){
        .references = 1,
        .kind = PRINCIPAL_ROOT,
        .account = { slice_str(root->number), slice_str(root->canonical_id), slice_str(root->display_name), SLICE_EMPTY, false },
        .user_id = slice_str(root->number),
        .arn = slice_str(root->arn),
        .destroy = root_destroy,
    };
    return &root->principal;
}
