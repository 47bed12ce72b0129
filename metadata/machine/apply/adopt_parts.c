#include "metadata/machine/apply/adopt_parts.h"

/* How many references from `first` on make up `size`. More than EXTENT_REFS_MAX: they do not. */
static uint32_t refs_count(const struct meta_body *given, uint32_t first, uint64_t size)
{
    uint32_t end = first;
    while (size > 0 && end < given->ref_count && given->refs[end].length <= size) {
        size -= given->refs[end++].length;
    }
    return size == 0 ? end - first : UINT32_MAX;
}

bool adopt_parts_valid(const struct meta_body *given)
{
    uint32_t used = 0;
    for (uint32_t i = 0; i < given->part_count; i++) {
        const uint32_t count = refs_count(given, used, given->parts[i].size);
        if (count > EXTENT_REFS_MAX || given->parts[i].number <= (i > 0 ? given->parts[i - 1].number : 0)) {
            return false;
        }
        used += count;
    }
    return used > 0 && used == given->ref_count;
}

void adopt_part_id_make(struct apply *a, const uint8_t upload_id[16], uint64_t bucket_id, uint32_t place, uint8_t ret_id[16])
{
    uint8_t numbers[12], hash[SHA256_BYTES];
    store_le64(numbers, bucket_id);
    store_le32(numbers + 8, place);
    digest_update(&a->m->digest, upload_id, 16);
    digest_update(&a->m->digest, numbers, sizeof(numbers));
    digest_final(&a->m->digest, hash);
    memcpy(ret_id, hash, 16);
}

/* Returns how many references the part has. */
static uint32_t manifest_put(struct apply *a, const struct meta_body *given, uint32_t first, const struct meta_part_ref *part,
                             struct enc *refs)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    const uint32_t count = refs_count(given, first, part->size);
    enc_reset(refs);
    record_refs_encode(refs, count, given->refs + first);
    record_manifest_encode(record, &(struct manifest_record){ .size = part->size, .ref_count = count, .refs = enc_slice(refs) });
    key_table_raw(&key, TABLE_MANIFEST, part->part_id, sizeof(part->part_id));
    apply_put(a, &key, record);
    return count;
}

void adopt_parts_put(struct apply *a, const struct meta_object_put *cmd, struct body_record *body)
{
    struct enc *chunk = machine_scratch(a->m), *chunks = machine_scratch(a->m), *refs = machine_scratch(a->m);
    uint64_t offset = 0;
    store_be64(body->upload_id, a->bucket->counts.next_seq++);
    store_be64(body->upload_id + 8, cmd->row.nonce);
    for (uint32_t i = 0, used = 0; i < cmd->body.part_count; i++) {
        struct meta_part_ref part = cmd->body.parts[i];
        if (i % RECORD_PART_CHUNK == 0) {
            record_chunk_begin(chunk);
            enc_uint(chunks, part.number);
            enc_uint(chunks, offset);
        }
        adopt_part_id_make(a, body->upload_id, cmd->bucket_id, i, part.part_id);
        used += manifest_put(a, &cmd->body, used, &part, refs);
        meta_part_ref_encode(chunk, &part);
        offset += part.size;
        if ((i + 1) % RECORD_PART_CHUNK == 0 || i + 1 == cmd->body.part_count) {
            struct key key;
            key_of_upload(&key, TABLE_PART_LIST, cmd->bucket_id, body->upload_id);
            key_u32(&key, i / RECORD_PART_CHUNK);
            apply_put(a, &key, chunk);
        }
    }
    body->part_count = cmd->body.part_count;
    body->chunks = enc_slice(chunks);
}
