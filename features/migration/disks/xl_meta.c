#include "features/migration/disks/xl_meta.h"

#include "common/base/bytes.h"
#include "common/base/checksum.h"
#include "common/base/hex.h"
#include "features/migration/disks/message_pack.h"
#include "gateway/s3/s3_request.h"

#define MAGIC              "XL2 "
#define HEAD_BYTES         8
#define SUM_BYTES          5
#define MINOR_WITH_SUM     2
#define MINOR_WITH_HEADERS 3
#define LAYOUT_MAX         3 /* of headers and of versions */
#define TYPE_OBJECT        1
#define TYPE_MARKER        2
#define KNOWN_ALGORITHM    1 /* Reed-Solomon for parity, and HighwayHash for checksums */
#define STORED_BYTES_MAX   (UINT64_C(1) << 50)

static const uint8_t null_id[XL_UUID_BYTES];

static enum errc damage_report(struct error *e)
{
    return error_set(e, ERRC_CORRUPT, "its file " XL_META_NAME " is damaged");
}

static enum errc format_report(struct error *e)
{
    return error_set(e, ERRC_FORMAT, "it has a format that Cairn does not know");
}

static uint64_t hash_of(struct slice bytes)
{
    uint8_t hash[sizeof(uint64_t)];
    checksum_once(CHECKSUM_XXHASH64, bytes.data, bytes.len, hash);
    return load_be64(hash);
}

/* ---- one version ---- */

static uint64_t number_read(struct dec *input, uint64_t most)
{
    const int64_t number = message_pack_integer(input);
    input->failed |= number < 0 || (uint64_t)number > most;
    return input->failed ? 0 : (uint64_t)number;
}

static void uuid_read(struct dec *input, uint8_t ret_id[XL_UUID_BYTES])
{
    const struct slice id = message_pack_bytes(input);
    input->failed |= id.len != XL_UUID_BYTES;
    memcpy(ret_id, input->failed ? null_id : id.data, XL_UUID_BYTES);
}

/* So that its readers need no checks. */
static struct slice metadata_read(struct dec *input)
{
    const struct slice metadata = message_pack_value(input);
    struct dec pairs = dec_of(metadata);
    for (uint64_t left = 2 * (uint64_t)message_pack_map(&pairs); left > 0; left--) {
        (void)message_pack_bytes(&pairs);
    }
    input->failed |= pairs.failed;
    return metadata;
}

/* Returns whether it names an algorithm that is not known. */
static bool member_read(struct dec *input, struct slice name, struct xl_version *version)
{
    if (slice_equal_str(name, "ID")) {
        uuid_read(input, version->id);
    } else if (slice_equal_str(name, "DDir")) {
        uuid_read(input, version->data_dir);
    } else if (slice_equal_str(name, "MTime")) {
        version->mtime_ns = number_read(input, INT64_MAX);
    } else if (slice_equal_str(name, "EcAlgo") || slice_equal_str(name, "CSumAlgo")) {
        return message_pack_integer(input) != KNOWN_ALGORITHM;
    } else if (slice_equal_str(name, "EcM")) {
        version->data_count = (uint8_t)number_read(input, XL_SET_DRIVES_MAX);
    } else if (slice_equal_str(name, "EcN")) {
        version->parity_count = (uint8_t)number_read(input, XL_SET_DRIVES_MAX);
    } else if (slice_equal_str(name, "EcIndex")) {
        version->shard = (uint8_t)(number_read(input, XL_SET_DRIVES_MAX) - 1);
    } else if (slice_equal_str(name, "EcBSize")) {
        version->block_bytes = (uint32_t)number_read(input, XL_BLOCK_BYTES_MAX);
    } else if (slice_equal_str(name, "Size")) {
        version->stored_bytes = number_read(input, STORED_BYTES_MAX);
    } else if (slice_equal_str(name, "PartNums")) {
        version->part_numbers = message_pack_value(input);
    } else if (slice_equal_str(name, "PartSizes")) {
        version->part_stored_sizes = message_pack_value(input);
    } else if (slice_equal_str(name, "PartASizes")) {
        version->part_sizes = message_pack_value(input);
    } else if (slice_equal_str(name, "MetaSys")) {
        version->system = metadata_read(input);
    } else if (slice_equal_str(name, "MetaUsr")) {
        version->user = metadata_read(input);
    } else {
        (void)message_pack_value(input);
    }
    return false;
}

/* ret_parts may be NULL. False: the arrays do not fit each other or the object's size. */
static bool parts_read(const struct xl_version *version, struct xl_part *ret_parts, uint32_t *ret_count)
{
    struct dec numbers = dec_of(version->part_numbers), stored = dec_of(version->part_stored_sizes), sizes = dec_of(version->part_sizes);
    const uint32_t count = message_pack_array(&numbers), size_count = sizes.len > 0 ? message_pack_array(&sizes) : 0;
    if (count > XL_PARTS_MAX || message_pack_array(&stored) != count || (size_count != count && size_count != 0)) {
        return false;
    }
    uint64_t stored_bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct xl_part part = { .number = (uint32_t)number_read(&numbers, XL_PARTS_MAX),
                                      .stored_bytes = number_read(&stored, STORED_BYTES_MAX),
                                      .size = size_count > 0 ? message_pack_integer(&sizes) : -1 };
        sizes.failed |= part.size > (int64_t)STORED_BYTES_MAX;
        stored_bytes += part.stored_bytes;
        if (ret_parts != NULL) {
            ret_parts[i] = part;
        }
    }
    *ret_count = count;
    return !numbers.failed && !stored.failed && !sizes.failed && stored_bytes == version->stored_bytes;
}

void xl_version_parts(const struct xl_version *version, struct xl_part *ret_parts)
{
    uint32_t count = 0;
    (void)parts_read(version, ret_parts, &count);
}

static bool object_is_valid(struct xl_version *version)
{
    const unsigned shard_count = (unsigned)version->data_count + version->parity_count;
    return version->data_count > 0 && shard_count <= XL_SET_DRIVES_MAX && version->shard < shard_count && version->block_bytes > 0 &&
           parts_read(version, NULL, &version->part_count);
}

/* MinIO keeps a deleted version until its tier or its replicas have deleted it too. */
static bool is_deleted(const struct xl_version *version)
{
    static const char *const states[] = { "PENDING", "FAILED", "COMPLETE" };
    struct slice value;
    (void)xl_metadata_find(version->system, "x-minio-internal-purgestatus", &value);
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]) && value.len > 0; i++) {
        if (memmem(value.data, value.len, states[i], strlen(states[i])) != NULL) {
            return true;
        }
    }
    return xl_metadata_find(version->system, "x-minio-internal-free-version", &value);
}

static enum errc version_add(struct slice encoded, const uint8_t *only_id, struct enc *versions, struct error *e)
{
    struct dec wrapper = dec_of(encoded), type_field = message_pack_member(&wrapper, "Type");
    const int64_t type = message_pack_integer(&type_field);
    if (!type_field.failed && type != TYPE_OBJECT && type != TYPE_MARKER) {
        return format_report(e);
    }
    struct xl_version version = { .is_marker = type == TYPE_MARKER };
    struct dec input = message_pack_member(&wrapper, version.is_marker ? "DelObj" : "V2Obj");
    bool is_unknown = false;
    for (uint32_t left = message_pack_map(&input); left > 0; left--) {
        const struct slice name = message_pack_bytes(&input);
        is_unknown |= member_read(&input, name, &version);
    }
    if (type_field.failed || input.failed || version.mtime_ns == 0 || (!version.is_marker && !object_is_valid(&version))) {
        return damage_report(e);
    }
    if (is_unknown) {
        return format_report(e);
    }
    if (!is_deleted(&version) && (only_id == NULL || memcmp(only_id, version.id, XL_UUID_BYTES) == 0)) {
        enc_raw(versions, &version, sizeof(version));
    }
    return ERRC_OK;
}

/* ---- the file ---- */

static enum errc minor_read(struct slice start, unsigned *ret_minor, struct error *e)
{
    if (start.len < HEAD_BYTES || !slice_starts(start, slice_str(MAGIC))) {
        return damage_report(e);
    }
    *ret_minor = load_le16(start.data + 6);
    const bool is_known = load_le16(start.data + 4) == 1 && *ret_minor >= MINOR_WITH_SUM && *ret_minor <= MINOR_WITH_HEADERS;
    return is_known ? ERRC_OK : format_report(e);
}

enum errc xl_meta_length(struct slice start, uint64_t file_bytes, size_t *ret_bytes, struct error *e)
{
    unsigned minor = 0;
    const enum errc rc = minor_read(start, &minor, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct dec input = dec_of(slice_skip(start, HEAD_BYTES));
    const uint64_t body_bytes = message_pack_bytes_head(&input), bytes = HEAD_BYTES + input.at + body_bytes + SUM_BYTES;
    if (input.failed || bytes > file_bytes) {
        return damage_report(e);
    }
    *ret_bytes = (size_t)bytes;
    return bytes <= XL_META_BYTES_MAX ? ERRC_OK : error_set(e, ERRC_LIMIT, "its metadata is larger than %u MiB", XL_META_BYTES_MAX >> 20);
}

static enum errc array_parse(struct dec *body, const uint8_t *only_id, struct enc *versions, struct error *e)
{
    struct dec array = message_pack_member(body, "Versions");
    enum errc rc = ERRC_OK;
    for (uint32_t left = message_pack_array(&array); left > 0 && rc == ERRC_OK; left--) {
        rc = version_add(message_pack_value(&array), only_id, versions, e);
    }
    return rc == ERRC_OK && array.failed ? damage_report(e) : rc;
}

static enum errc headers_parse(struct dec *body, const uint8_t *only_id, struct enc *versions, struct error *e)
{
    const int64_t header_layout = message_pack_integer(body), version_layout = message_pack_integer(body);
    if (header_layout > LAYOUT_MAX || version_layout > LAYOUT_MAX) {
        return format_report(e);
    }
    enum errc rc = ERRC_OK;
    for (uint64_t left = number_read(body, dec_left(body)); left > 0 && rc == ERRC_OK && !body->failed; left--) {
        uint8_t id[XL_UUID_BYTES];
        struct dec header = dec_of(message_pack_bytes(body));
        const struct slice encoded = message_pack_bytes(body);
        (void)message_pack_array(&header);
        uuid_read(&header, id);
        body->failed |= header.failed;
        if (!body->failed && (only_id == NULL || memcmp(only_id, id, XL_UUID_BYTES) == 0)) {
            rc = version_add(encoded, only_id, versions, e);
        }
    }
    return rc == ERRC_OK && body->failed ? damage_report(e) : rc;
}

enum errc xl_meta_parse(struct slice file, const uint8_t *only_id, struct enc *versions, struct error *e)
{
    unsigned minor = 0;
    const enum errc rc = minor_read(file, &minor, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct dec input = dec_of(slice_skip(file, HEAD_BYTES));
    const struct slice body_bytes = message_pack_bytes(&input);
    const uint64_t sum = number_read(&input, UINT32_MAX);
    if (input.failed || sum != (uint32_t)hash_of(body_bytes)) {
        return damage_report(e);
    }
    struct dec body = dec_of(body_bytes);
    return minor < MINOR_WITH_HEADERS ? array_parse(&body, only_id, versions, e) : headers_parse(&body, only_id, versions, e);
}

/* ---- metadata ---- */

bool xl_metadata_find(struct slice metadata, const char *name, struct slice *ret_value)
{
    struct dec pairs = dec_of(metadata);
    for (uint32_t left = message_pack_map(&pairs); left > 0; left--) {
        const bool is_wanted = s3_name_equal(message_pack_bytes(&pairs), name);
        *ret_value = message_pack_bytes(&pairs);
        if (is_wanted) {
            return true;
        }
    }
    *ret_value = SLICE_EMPTY;
    return false;
}

/* A sum, because each drive has the entries in another order. */
static uint64_t metadata_hash(struct slice metadata, const char *prefix)
{
    struct dec pairs = dec_of(metadata);
    uint64_t sum = 0;
    for (uint32_t left = message_pack_map(&pairs); left > 0; left--) {
        const size_t start = pairs.at;
        const struct slice name = message_pack_bytes(&pairs);
        (void)message_pack_bytes(&pairs);
        if (s3_name_starts(name, prefix) && !s3_name_equal(name, "x-amz-replication-status")) {
            sum += hash_of(slice_of(pairs.data + start, pairs.at - start));
        }
    }
    return sum;
}

uint64_t xl_version_signature(const struct xl_version *version)
{
    return metadata_hash(version->user, "") + metadata_hash(version->system, "x-minio-internal-server-side") +
           metadata_hash(version->system, "x-minio-internal-transition") + hash_of(version->part_stored_sizes);
}

const char *xl_uuid_text(const uint8_t id[XL_UUID_BYTES], char room[XL_UUID_TEXT_BYTES])
{
    static const uint8_t group_bytes[] = { 4, 2, 2, 2, 6 };
    if (memcmp(id, null_id, XL_UUID_BYTES) == 0) {
        return "null";
    }
    char *at = room;
    for (size_t i = 0; i < sizeof(group_bytes); id += group_bytes[i++]) {
        hex_encode(id, group_bytes[i], at);
        at += 2 * (size_t)group_bytes[i];
        *at++ = i + 1 < sizeof(group_bytes) ? '-' : '\0';
    }
    return room;
}

bool xl_uuid_parse(struct slice text, uint8_t ret_id[XL_UUID_BYTES])
{
    char digits[2 * XL_UUID_BYTES], room[XL_UUID_TEXT_BYTES];
    size_t count = 0;
    for (size_t i = 0; i < text.len && count < sizeof(digits); i++) {
        if (text.data[i] != '-') {
            digits[count++] = (char)text.data[i];
        }
    }
    if (count < sizeof(digits) || !hex_decode(digits, count, ret_id)) {
        memset(ret_id, 0, XL_UUID_BYTES);
    }
    return slice_equal_str(text, xl_uuid_text(ret_id, room));
}
