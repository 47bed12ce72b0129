#include "common/messages/recovery_messages.h"

#include "common/messages/fields.h"

static void rest_encode(struct enc *enc, const void *in)
{
    const struct slice *rest = in;
    enc_raw(enc, rest->data, rest->len);
}

static void rest_decode(struct dec *dec, void *ret)
{
    *(struct slice *)ret = dec_raw(dec, dec_left(dec));
}

static const struct fields rest_fields = { .encode = rest_encode, .decode = rest_decode };

static FIELDS(cluster_greeting,
    BYTES(cluster_greeting, address, CLUSTER_ADDRESS_BYTES_MAX),
    UINT(cluster_greeting, authority_progress),
    UINT(cluster_greeting, removed_sum),
    PART_AS(cluster_greeting, link_reports, slice, rest));

static FIELDS(cluster_voter,
    RAW(cluster_voter, node.bytes),
    BYTES_IN(cluster_voter, address, 1, CLUSTER_ADDRESS_BYTES_MAX));
static FIELDS(cluster_greeting_reply,
    BOOL(cluster_greeting_reply, leads),
    BYTES(cluster_greeting_reply, authority, CLUSTER_PEM_BYTES_MAX),
    LIST(cluster_greeting_reply, voter_count, voters, CLUSTER_VOTERS_MAX, cluster_voter),
    BYTES(cluster_greeting_reply, removed_gateways, REMOVED_GATEWAYS_BYTES_MAX));

static FIELDS(key_copy,
    BYTES_IN(key_copy, name, 1, KEY_COPY_NAME_BYTES_MAX),
    UINT(key_copy, revision),
    BYTES(key_copy, record, KEY_COPY_RECORD_BYTES_MAX));
static FIELDS(key_copy_put, RAW(key_copy_put, disk.bytes), PART(key_copy_put, copy, key_copy));
static FIELDS(key_copy_list, RAW(key_copy_list, disk.bytes), BYTES(key_copy_list, after, KEY_COPY_NAME_BYTES_MAX));
static FIELDS(key_copy_page, LIST(key_copy_page, count, copies, KEY_COPY_PAGE_MAX, key_copy));

RECOVERY_MESSAGES(FIELDS_MESSAGE)
