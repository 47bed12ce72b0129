/* Any bytes as MinIO's xl.meta, and as the versions inside one, which gets past its checksum. What is accepted goes on to the quorum. */
#include "common/base/assert.h"
#include "common/base/checksum.h"
#include "features/migration/disks/disk_object.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void version_use(const struct xl_version *version)
{
    static struct minio_drives drives = { .has_master_key = true };
    static const struct drive_view view = { .drives = &drives };
    const struct disk_key key = { .bucket = slice_str("bucket"), .name = slice_str("key") };
    struct version_vote vote = { .version = *version, .signature = xl_version_signature(version) };
    struct enc agreed = ENC_INIT;
    ASSERT(version_quorum_judge(&(const struct set_votes){ .votes = &vote, .vote_count = 1, .drive_count = 1 }, &agreed));
    if (agreed.len > 0 && !version->is_marker) {
        struct disk_object object;
        disk_object_open(&object, &view, &key, (const void *)agreed.data);
        ASSERT(object.is_compressed || object.size <= version->stored_bytes);
        disk_object_end(&object);
    }
    enc_free(&agreed);
}

static void file_read(struct slice file)
{
    struct enc versions = ENC_INIT;
    size_t length = 0;
    if (xl_meta_length(file, file.len, &length, NULL) == ERRC_OK &&
        xl_meta_parse(slice_of(file.data, length), NULL, &versions, NULL) == ERRC_OK) {
        for (size_t at = 0; at < versions.len; at += sizeof(struct xl_version)) {
            version_use((const void *)(versions.data + at));
        }
    }
    enc_free(&versions);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t hash[sizeof(uint64_t)];
    file_read(slice_of(data, size));
    checksum_once(CHECKSUM_XXHASH64, data, size, hash);
    for (uint8_t minor = 2; minor <= 3; minor++) {
        struct enc file = ENC_INIT;
        enc_raw(&file, (const uint8_t[]){ 'X', 'L', '2', ' ', 1, 0, minor, 0, 0xc6 }, 9);
        enc_u32(&file, __builtin_bswap32((uint32_t)size));
        enc_raw(&file, data, size);
        enc_u8(&file, 0xce);
        enc_raw(&file, hash + sizeof(uint32_t), sizeof(uint32_t));
        file_read(enc_slice(&file));
        enc_free(&file);
    }
    return 0;
}
