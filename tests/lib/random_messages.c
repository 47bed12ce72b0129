#include "tests/lib/random_messages.h"

#include "common/base/checksum.h"

/* Statement by statement: a seed gives the same values under every compiler. */
static uint64_t chance;
static struct arena *arena;
static uint8_t pool[4096]; /* what texts are cut from */
static bool newer;         /* what level 2 added to commands of level 1 is drawn too */
static bool sealed;        /* envelopes and wrapped keys are, which level 10 added */

static uint64_t draw(void)
{
    uint64_t z = (chance += UINT64_C(0x9e3779b97f4a7c15));
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

static unsigned below(unsigned n)
{
    return (unsigned)(draw() % n);
}

static bool flag(void)
{
    return below(2) == 1;
}

/* The edges at which an encoded integer gets longer, and what lies between. */
static uint64_t number(void)
{
    uint64_t edge = UINT64_C(1) << below(64);
    switch (below(5)) {
    case 0:
        return 0;
    case 1:
        return edge;
    case 2:
        return edge * 2 - 1;
    default:
        edge = draw();
        return edge >> below(64);
    }
}

static uint8_t small(unsigned least, unsigned most)
{
    unsigned pick = below(4);
    return (uint8_t)(pick == 0 ? least : pick == 1 ? most : least + below(most - least + 1));
}

static struct slice text(unsigned most)
{
    const uint8_t *from = pool + below(1000);
    unsigned len = below(most < 40 ? most + 1 : 40);
    return slice_of(from, below(16) == 0 && most <= 1024 ? most : len);
}

static void raw(void *target, size_t len)
{
    uint8_t *bytes = target;
    for (size_t i = 0; i < len; i++) {
        bytes[i] = (uint8_t)draw();
    }
}

static void *array(uint32_t *ret_count, size_t item_bytes)
{
    *ret_count = below(4);
    return *ret_count == 0 ? NULL : arena_zalloc(arena, *ret_count * item_bytes);
}

/* ---- parts ---- */

static void extent_draw(struct extent *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->code.matrix = flag() ? MATRIX_COPIES : MATRIX_CAUCHY;
    to->code.k = to->code.matrix == MATRIX_COPIES ? 1 : (uint8_t)(1 + below(CODE_K_MAX));
    to->code.m = (uint8_t)below(CODE_M_MAX + 1);
    to->code.cell_bytes = CELL_BYTES_UNIT * (1 + below(CELL_BYTES_MAX / CELL_BYTES_UNIT));
    to->transform.kind = (uint8_t)(below(4) == 0 ? 1 : 0);
    if (to->transform.kind != 0) {
        raw(to->transform.key_ref, sizeof(to->transform.key_ref));
        raw(to->transform.nonce_base, sizeof(to->transform.nonce_base));
    }
    to->logical_bytes = below(EXTENT_BYTES_MAX + 1);
    to->stored_bytes = to->transform.kind != 0 ? number() : below(EXTENT_BYTES_MAX + 1);
    to->group = (uint32_t)number();
    to->epoch = (uint32_t)number();
    raw(to->position, (size_t)to->code.k + to->code.m);
    to->missing = (uint32_t)number();
    to->class_k = small(0, CODE_K_MAX);
    to->class_m = small(0, CODE_M_MAX);
    to->references = (uint32_t)number();
    to->packed = flag() ? (uint32_t)number() : 0;
}

static const struct extent *extents_draw(uint32_t *ret_count)
{
    struct extent *extents = array(ret_count, sizeof(*extents));
    for (uint32_t i = 0; i < *ret_count; i++) {
        extent_draw(&extents[i]);
    }
    return extents;
}

static void wrapped_key_draw(struct wrapped_key *to)
{
    to->given = sealed && flag();
    raw(to->bytes, to->given ? sizeof(to->bytes) : 0);
}

static struct slice user_metadata_draw(void)
{
    struct meta_envelope envelope = { .contents = text(300) };
    struct enc bytes = ENC_INIT;
    if (!sealed) {
        return envelope.contents;
    }
    envelope.wrap = text(300);
    meta_envelope_append(&bytes, &envelope);
    const struct slice kept = arena_copy(arena, enc_slice(&bytes));
    enc_free(&bytes);
    return kept;
}

static const struct extent_ref *refs_draw(uint32_t *ret_count)
{
    struct extent_ref *refs = array(ret_count, sizeof(*refs));
    for (uint32_t i = 0; i < *ret_count; i++) {
        raw(refs[i].extent.bytes, ID_BYTES);
        refs[i].offset = below(EXTENT_BYTES_MAX + 1);
        refs[i].length = below((unsigned)(EXTENT_BYTES_MAX - refs[i].offset) + 1);
        wrapped_key_draw(&refs[i].key);
    }
    return refs;
}

static void checksum_draw(struct meta_checksum *to)
{
    to->algorithm = (uint8_t)below(newer ? CHECKSUM_KIND_COUNT : CHECKSUM_MD5 + 1);
    if (to->algorithm != 0) {
        to->type = small(0, 2);
        to->parts = (uint16_t)number();
        to->value = text(CHECKSUM_BYTES_MAX);
    }
}

static void conditions_draw(struct meta_conditions *to)
{
    if (flag()) {
        to->if_match = text(100);
        to->if_none_match = text(1);
        to->has_size = flag();
        to->has_mtime = flag();
        to->size = to->has_size ? number() : 0;
        to->mtime_s = to->has_mtime ? number() : 0;
    }
}

static void version_draw(struct meta_version_ref *to)
{
    to->seq = number();
    to->nonce = draw();
    to->null_version = flag();
}

static void row_draw(struct meta_row *to)
{
    to->seq = number();
    to->nonce = draw();
    to->mtime_ms = number();
    to->size = number();
    to->delete_marker = flag();
    to->null_version = flag();
    to->has_attributes = flag();
    to->checksum_algorithm = (uint8_t)below(newer ? CHECKSUM_KIND_COUNT : CHECKSUM_MD5 + 1);
    to->checksum_type = small(0, 2);
    to->etag = text(ETAG_BYTES_MAX);
    to->storage_class = flag() ? text(64) : SLICE_EMPTY;
    to->owner = flag() ? text(128) : SLICE_EMPTY;
}

static void attributes_draw(struct meta_attributes *to)
{
    to->tags = text(500);
    to->acl = text(500);
    to->lock_mode = small(0, META_LOCK_COMPLIANCE);
    to->hold = small(0, META_HOLD_OFF);
    to->retain_until_ms = number();
}

static void part_ref_draw(struct meta_part_ref *to)
{
    to->number = (uint16_t)number();
    raw(to->part_id, sizeof(to->part_id));
    to->size = number();
    to->etag_md5 = text(16);
    to->checksum = text(CHECKSUM_BYTES_MAX);
}

static void body_draw(struct meta_body *to)
{
    to->headers = text(300);
    to->user_metadata = user_metadata_draw();
    checksum_draw(&to->checksum);
    to->data_kind = small(0, META_DATA_PARTS);
    if (to->data_kind == META_DATA_INLINE) {
        to->inline_bytes = text(INLINE_BYTES_MAX);
    } else if (to->data_kind == META_DATA_EXTENTS) {
        to->refs = refs_draw(&to->ref_count);
    } else if (to->data_kind == META_DATA_PARTS) {
        struct meta_part_ref *parts = array(&to->part_count, sizeof(*parts));
        for (uint32_t i = 0; i < to->part_count; i++) {
            part_ref_draw(&parts[i]);
        }
        to->parts = parts;
        if (below(8) == 0) {
            to->parts = NULL; /* a count alone is not said */
        }
    }
}

static void lock_draw(struct meta_bucket_lock *to)
{
    to->enabled = flag();
    to->mode = small(0, META_LOCK_COMPLIANCE);
    to->days = (uint32_t)number();
    to->years = (uint32_t)number();
}

static void bucket_draw(struct meta_bucket *to)
{
    to->id = number();
    to->name = text(BUCKET_NAME_BYTES_MAX);
    to->owner = text(128);
    to->region = text(64);
    to->created_ms = number();
    to->versioning = (uint8_t)below(META_VERSIONING_SUSPENDED + 1);
    to->class_k = small(0, CODE_K_MAX);
    to->class_m = small(0, CODE_M_MAX);
    to->objects = number();
    to->bytes = number();
    to->revision = number();
    if (newer && flag()) {
        to->documents = (uint32_t)number();
        lock_draw(&to->lock);
    }
}

static void document_draw(struct meta_document *to)
{
    to->kind = small(1, META_DOC_TIERING); /* of level 2 */
    to->name = text(META_DOCUMENT_NAME_MAX);
    to->value = text(META_DOCUMENT_BYTES_MAX);
}

static void disk_draw(struct meta_disk *to)
{
    raw(to->id.bytes, ID_BYTES);
    raw(to->node.bytes, ID_BYTES);
    to->state = small(META_DISK_IN, META_DISK_DRAINING);
    to->bytes = number();
    to->path = text(4096);
    to->zone = text(256);
    to->rack = text(256);
    raw(to->replaces.bytes, ID_BYTES);
}

static void group_draw(struct meta_group *to)
{
    to->id = (uint32_t)number();
    to->epoch = (uint32_t)number();
    to->disk_count = (uint8_t)(below(8) == 0 ? GROUP_DISKS_MAX : below(12));
    raw(to->disks, to->disk_count * sizeof(to->disks[0]));
    to->writable = flag();
    if (flag()) {
        to->class_k = small(1, CODE_K_MAX);
        to->class_m = small(0, CODE_M_MAX);
        to->primary = draw();
    }
}

static void node_draw(struct meta_node *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->role = (uint8_t)draw();
    to->state = small(META_NODE_IN, META_NODE_REMOVED_FOR_EVER);
    raw(to->key_hash, META_HASH_BYTES);
    to->address = text(META_ADDRESS_BYTES_MAX);
    to->name = text(META_LABEL_BYTES_MAX);
    to->zone = text(META_LABEL_BYTES_MAX);
    to->rack = text(META_LABEL_BYTES_MAX);
}

static void token_draw(struct meta_token *to)
{
    raw(to->id, sizeof(to->id));
    to->role = (uint8_t)draw();
    raw(to->secret_hash, META_HASH_BYTES);
    to->expires_ms = draw();
}

static void upload_draw(struct meta_upload *to)
{
    to->key = text(KEY_BYTES_MAX);
    raw(to->upload_id, sizeof(to->upload_id));
    to->initiated_ms = number();
    row_draw(&to->row);
    to->headers = text(300);
    to->user_metadata = user_metadata_draw();
    if (to->row.has_attributes) {
        attributes_draw(&to->attributes);
    }
}

/* ---- commands ---- */

static void object_put_draw(struct meta_object_put *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->session = number();
    conditions_draw(&to->conditions);
    row_draw(&to->row);
    body_draw(&to->body);
    to->extents = extents_draw(&to->extent_count);
    to->map_revision = number();
    if (newer && flag()) {
        attributes_draw(&to->attributes);
    }
}

static struct meta_packed *packed_draw(struct meta_objects_pack *to)
{
    to->bucket_id = number();
    to->session = number();
    to->map_revision = number();
    extent_draw(&to->extent);
    struct meta_packed *objects = array(&to->count, sizeof(*objects));
    for (uint32_t i = 0; i < to->count; i++) {
        objects[i].key = text(KEY_BYTES_MAX);
        objects[i].seq = number();
        objects[i].offset = (uint32_t)number();
        objects[i].length = (uint32_t)number();
        objects[i].bytes = text(INLINE_BYTES_MAX);
    }
    to->objects = objects;
    return objects;
}

static void objects_pack_draw(struct meta_objects_pack *to)
{
    struct meta_packed *objects = packed_draw(to);
    for (uint32_t i = 0; i < to->count; i++) {
        objects[i].bytes = SLICE_EMPTY; /* a nonce would raise the command's level */
    }
}

static void upload_part_draw(struct meta_upload_part *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    raw(to->upload_id, sizeof(to->upload_id));
    to->session = number();
    raw(to->part_id, sizeof(to->part_id));
    to->number = (uint16_t)number();
    to->size = number();
    to->mtime_ms = number();
    to->etag_md5 = text(16);
    checksum_draw(&to->checksum);
    to->inline_bytes = text(INLINE_BYTES_MAX);
    to->refs = refs_draw(&to->ref_count);
    to->extents = extents_draw(&to->extent_count);
    to->map_revision = number();
}

static void upload_complete_draw(struct meta_upload_complete *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    raw(to->upload_id, sizeof(to->upload_id));
    to->nonce = draw();
    to->mtime_ms = number();
    conditions_draw(&to->conditions);
    to->etag = text(ETAG_BYTES_MAX);
    checksum_draw(&to->checksum);
    to->size = number();
    struct meta_complete_part *parts = array(&to->part_count, sizeof(*parts));
    for (uint32_t i = 0; i < to->part_count; i++) {
        parts[i].number = (uint16_t)number();
        parts[i].etag_md5 = text(16);
        parts[i].checksum = text(CHECKSUM_BYTES_MAX);
    }
    to->parts = parts;
}

static void bucket_create_draw(struct meta_bucket_create *to)
{
    bucket_draw(&to->bucket);
    if (newer) {
        struct meta_document *documents = array(&to->document_count, sizeof(*documents));
        for (uint32_t i = 0; i < to->document_count; i++) {
            document_draw(&documents[i]);
        }
        to->documents = documents;
    }
}

static void bucket_delete_draw(struct meta_bucket_delete *to)
{
    to->name = text(BUCKET_NAME_BYTES_MAX);
    to->bucket_id = newer ? number() : 0;
}

static void bucket_versioning_draw(struct meta_bucket_versioning *to)
{
    to->name = text(BUCKET_NAME_BYTES_MAX);
    to->versioning = small(0, META_VERSIONING_SUSPENDED);
    to->bucket_id = newer ? number() : 0;
}

static void object_delete_draw(struct meta_object_delete *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->has_version = flag();
    version_draw(&to->version);
    conditions_draw(&to->conditions);
    to->nonce = draw();
    to->mtime_ms = number();
    to->bypass = newer && flag();
    to->lock_time = newer && flag();
}

static void upload_create_draw(struct meta_upload_create *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    raw(to->nonce, sizeof(to->nonce));
    to->initiated_ms = number();
    row_draw(&to->row);
    to->headers = text(300);
    to->user_metadata = user_metadata_draw();
    if (newer && flag()) {
        attributes_draw(&to->attributes);
    }
}

static void upload_abort_draw(struct meta_upload_abort *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    raw(to->upload_id, sizeof(to->upload_id));
}

static void session_open_draw(struct meta_session_open *to)
{
    raw(to->node.bytes, ID_BYTES);
    to->opened_ms = number();
}

static void session_reserve_draw(struct meta_session_reserve *to)
{
    to->session = number();
}

static void session_close_draw(struct meta_session_close *to)
{
    to->session = number();
}

static void gc_done_draw(struct meta_gc_done *to)
{
    uint64_t *seqs = array(&to->count, sizeof(*seqs));
    for (uint32_t i = 0; i < to->count; i++) {
        seqs[i] = number();
    }
    to->seqs = seqs;
}

static void gc_expand_draw(struct meta_gc_expand *to)
{
    to->seq = number();
}

static void extent_repaired_draw(struct meta_extent_repaired *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->epoch = (uint32_t)number();
    extent_draw(&to->after);
    to->map_revision = number();
}

static void extent_upgrade_draw(struct meta_extent_upgrade *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->epoch = (uint32_t)number();
    to->to.k = (uint8_t)(1 + below(CODE_K_MAX));
    to->to.m = (uint8_t)(1 + below(CODE_M_MAX));
    to->to.medium = (uint8_t)below(MEDIUM_COUNT);
    to->to.as_copies = flag();
}

static void extent_missing_draw(struct meta_extent_missing *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->shards = (uint32_t)number();
}

static void disk_put_draw(struct meta_disk_put *to)
{
    disk_draw(&to->disk);
}

static void group_put_draw(struct meta_group_put *to)
{
    group_draw(&to->group);
}

static void groups_put_draw(struct meta_groups_put *to)
{
    struct meta_group *groups = array(&to->count, sizeof(*groups));
    for (uint32_t i = 0; i < to->count; i++) {
        group_draw(&groups[i]);
    }
    to->groups = groups;
}

static void identity_put_draw(struct meta_identity_put *to)
{
    to->access_key = text(256);
    to->record = text(300);
    to->remove = flag();
    to->check = newer && flag();
    to->revision = to->check ? number() : 0;
}

static void identity_set_draw(struct meta_identity_set *to)
{
    to->step = small(META_IDENTITY_PUT, META_IDENTITY_INDEXED);
    to->name = text(META_IDENTITY_NAME_BYTES_MAX);
    to->record = text(300);
    to->replaces = text(META_IDENTITY_NAME_BYTES_MAX);
    to->term_count = small(0, META_IDENTITY_TERMS_MAX);
    to->terms = slice_of(pool + below(1000), (size_t)to->term_count * META_IDENTITY_TERM_BYTES);
    to->check = flag();
    to->revision = number();
}

static void setting_put_draw(struct meta_setting_put *to)
{
    to->name = text(256);
    to->value = text(300);
}

static void group_sweep_draw(struct meta_group_sweep *to)
{
    to->group = (uint32_t)number();
    to->position = small(0, GROUP_DISKS_MAX - 1);
    raw(to->from.bytes, ID_BYTES);
    to->limit = (uint32_t)number();
}

static void node_put_draw(struct meta_node_put *to)
{
    node_draw(&to->node);
}

static void token_put_draw(struct meta_token_put *to)
{
    token_draw(&to->token);
}

static void token_use_draw(struct meta_token_use *to)
{
    raw(to->id, sizeof(to->id));
    raw(to->secret_hash, META_HASH_BYTES);
    to->now_ms = draw();
    node_draw(&to->node);
}

static void object_adopt_draw(struct meta_object_put *to)
{
    object_put_draw(to);
}

static void session_settle_draw(struct meta_session_close *to)
{
    to->session = number();
}

static void bucket_class_draw(struct meta_bucket_class *to)
{
    to->name = text(BUCKET_NAME_BYTES_MAX);
    to->class_k = small(0, CODE_K_MAX);
    to->class_m = small(0, CODE_M_MAX);
}

static void bucket_lock_draw(struct meta_bucket_lock_put *to)
{
    to->bucket_id = number();
    lock_draw(&to->lock);
}

static void document_put_draw(struct meta_document_put *to)
{
    to->bucket_id = number();
    document_draw(&to->document);
    to->remove = flag();
}

static void version_set_draw(struct meta_version_set *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->has_version = flag();
    version_draw(&to->version);
    to->parts = small(0, 15);
    to->bypass = flag();
    attributes_draw(&to->attributes);
}

static void objects_unpack_draw(struct meta_objects_pack *to)
{
    (void)packed_draw(to);
}

static void extent_moves_draw(struct meta_extent_moves *to)
{
    extent_draw(&to->after);
}

static void version_adopt_draw(struct meta_object_put *to)
{
    object_put_draw(to);
}

static void job_draw(struct meta_job *to)
{
    to->kind = META_JOB_LIFECYCLE;
    to->id = number();
    to->generation = number();
    to->value = text(META_JOB_BYTES_MAX);
}

static void job_put_draw(struct meta_job_put *to)
{
    to->step = small(META_JOB_SAVE, META_JOB_BEGIN);
    job_draw(&to->job);
}

static void job_step_draw(struct meta_job_step *to)
{
    struct meta_job_change *changes = array(&to->count, sizeof(*changes));
    for (uint32_t i = 0; i < to->count; i++) {
        changes[i].action = small(META_ROW_CHECK, META_ROW_CLEAR);
        job_draw(&changes[i].job);
        changes[i].job.kind = small(META_JOB_LIFECYCLE, META_JOB_LIST);
        changes[i].until = number();
    }
    to->changes = changes;
    to->bucket_id = number();
    to->command = text(100);
}

static void version_copy_draw(struct meta_version_copy *to)
{
    to->source_bucket = number();
    to->source_key = text(KEY_BYTES_MAX);
    to->source_seq = number();
    to->source_nonce = draw();
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    conditions_draw(&to->conditions);
    to->has_below = flag();
    to->moves = flag();
    to->keeps_time = flag();
    to->or_null = flag();
    to->below_seq = number();
    to->nonce = draw();
    to->mtime_ms = number();
    to->bytes = text(INLINE_BYTES_MAX);
    to->token = text(META_TOKEN_BYTES);
}

static void version_move_draw(struct meta_version_move *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->seq = number();
    to->nonce = draw();
    to->tags = text(100);
    to->offset = number();
    to->session = number();
    to->map_revision = number();
    to->adopted = flag();
    to->sets_class = flag();
    to->storage_class = text(64);
    to->extents = extents_draw(&to->extent_count);
    to->extent_count = to->extent_count > 0 ? 1 : 0;
}

static struct slice some_text(unsigned most)
{
    struct slice name = text(most);
    return slice_of(name.data, name.len > 0 ? name.len : 1);
}

static void limits_put_draw(struct meta_limits_put *to)
{
    to->account = some_text(META_ACCOUNT_ID_BYTES);
    to->remove = number() % 2 == 0;
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        to->limits.most[limit] = number();
        to->limits.used[limit] = number();
    }
}

static void site_put_draw(struct meta_site_put *to)
{
    to->before = text(256);
    to->after = text(256);
}

static void certificate_put_draw(struct meta_certificate_put *to)
{
    to->node.bytes[0] = (uint8_t)number();
    to->expires_ms = number();
}

static void history_resume_draw(struct meta_history_resume *to)
{
    to->wall_ms = number();
}

static void history_put_draw(struct meta_history_put *to)
{
    to->step = small(META_HISTORY_LEAD, META_HISTORY_SALVAGED);
    to->wall_ms = number();
    to->mark.era = number();
    to->mark.nonce = number();
    to->mark.first_index = number();
    to->mark.index = number();
    raw(&to->node, sizeof(to->node));
}

static void index_fill_draw(struct meta_index_fill *to)
{
    to->limit = (uint32_t)number();
}

static void version_rewrap_draw(struct meta_version_rewrap *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->seq = number();
    to->nonce = draw();
    to->keeps_key = flag();
    to->before = some_text(META_WRAP_BYTES_MAX);
    to->after = some_text(META_WRAP_BYTES_MAX);
}

static void amount_draw(struct meta_amount *to)
{
    to->bytes = number();
    to->objects = number();
}

static void quota_draw(struct meta_quota *to)
{
    to->scope = small(META_QUOTA_BUCKET, META_QUOTA_USER);
    to->name = some_text(META_QUOTA_NAME_BYTES_MAX);
    amount_draw(&to->most);
    amount_draw(&to->soft);
    amount_draw(&to->used);
}

static void quota_put_draw(struct meta_quota_put *to)
{
    quota_draw(&to->quota);
    to->remove = flag();
}

static void bucket_user_draw(struct meta_bucket_user *to)
{
    to->bucket_id = number();
    to->user = text(META_QUOTA_NAME_BYTES_MAX);
}

static struct meta_usage_point *points_draw(uint32_t *ret_count)
{
    struct meta_usage_point *points = array(ret_count, sizeof(*points));
    for (uint32_t i = 0; i < *ret_count; i++) {
        points[i].series = some_text(META_USAGE_SERIES_BYTES_MAX);
        points[i].hour = (uint32_t)number();
        amount_draw(&points[i].amount);
    }
    return points;
}

static void usage_put_draw(struct meta_usage_put *to)
{
    to->points = points_draw(&to->count);
}

static void reader_put_draw(struct meta_reader_put *to)
{
    to->bucket_id = number();
    to->kind = small(META_READER_FEED, META_READER_TARGET);
    to->action = small(0, META_READER_REMOVE);
    to->name = some_text(META_READER_NAME_BYTES_MAX);
    to->id = number();
    to->cursor = number();
    to->dropped = number();
    to->greeted = flag();
}

static void notification_put_draw(struct meta_notification_put *to)
{
    struct meta_subscription *subscriptions = array(&to->count, sizeof(*subscriptions));
    for (uint32_t i = 0; i < to->count; i++) {
        subscriptions[i].target = some_text(META_READER_NAME_BYTES_MAX);
        subscriptions[i].filter = text(META_FILTER_BYTES_MAX);
    }
    to->subscriptions = subscriptions;
    to->bucket_id = number();
    to->document = text(META_DOCUMENT_BYTES_MAX);
    to->greets = flag();
}

static void change_draw(struct meta_change *to);

static void journal_reads_draw(struct meta_journal_reads *to)
{
    struct meta_change *reads = array(&to->count, sizeof(*reads));
    for (uint32_t i = 0; i < to->count; i++) {
        change_draw(&reads[i]);
        reads[i].what = small(META_CHANGE_GET, META_CHANGE_HEAD);
    }
    to->reads = reads;
    to->bucket_id = number();
}

static void bundle_put_draw(struct meta_bundle_put *to)
{
    to->step = small(0, META_BUNDLE_FORGET);
    raw(to->id.bytes, ID_BYTES);
    to->tier = number();
    to->bucket_id = number();
    to->bytes = number();
    to->is_unsure = flag();
    to->now_ms = number();
    to->horizon = number();
}

static void backup_put_draw(struct meta_backup_put *to)
{
    to->step = small(0, META_BACKUP_FORGET);
    to->name = some_text(META_BACKUP_NAME_BYTES_MAX);
    to->oldest_index = number();
}

static void version_restore_draw(struct meta_version_restore *to)
{
    to->step = small(0, META_RESTORE_CANCEL);
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->seq = number();
    to->nonce = number();
    to->days = (uint32_t)number();
    to->speed = small(0, UINT8_MAX);
    to->until_ms = number();
    raw(to->tiered.bytes, ID_BYTES);
    to->session = number();
    to->map_revision = number();
    to->extents = extents_draw(&to->extent_count);
    to->extent_count = to->extent_count > 0 ? 1 : 0;
}

static void migration_put_draw(struct meta_migration_put *to)
{
    struct slice *keys = array(&to->key_count, sizeof(*keys));
    for (uint32_t i = 0; i < to->key_count; i++) {
        keys[i] = some_text(KEY_BYTES_MAX);
    }
    to->keys = keys;
    to->bucket_id = number();
    to->step = small(META_MIGRATION_OPEN, META_MIGRATION_FINISH);
    to->detail = some_text(64);
    to->if_revision = some_text(64);
}

static void journal_trim_draw(struct meta_journal_trim *to)
{
    to->bucket_id = number();
    to->keep_bytes = number();
    to->keep_ms = number();
    to->watch_ms = number();
}

static void replication_put_draw(struct meta_replication_put *to)
{
    struct meta_destination *destinations = array(&to->count, sizeof(*destinations));
    for (uint32_t i = 0; i < to->count; i++) {
        destinations[i].remote = text(META_REMOTE_NAME_BYTES_MAX);
        destinations[i].bucket = text(BUCKET_NAME_BYTES_MAX);
        destinations[i].rules = text(500);
    }
    to->destinations = destinations;
    to->bucket_id = number();
    to->what = small(0, META_REPLICATION_RETRY);
    to->slots = (uint8_t)draw();
    to->document = text(META_DOCUMENT_BYTES_MAX);
}

static void replication_ack_draw(struct meta_replication_ack *to)
{
    struct meta_mark *marks = array(&to->count, sizeof(*marks));
    for (uint32_t i = 0; i < to->count; i++) {
        marks[i].key = some_text(KEY_BYTES_MAX);
        marks[i].seq = number();
        marks[i].nonce = draw();
        marks[i].stamp = number();
        marks[i].state = small(0, META_MARK_FAILED);
    }
    to->marks = marks;
    to->bucket_id = number();
    to->name = text(META_READER_NAME_BYTES_MAX);
    to->id = number();
    to->cursor = number();
    to->dropped = number();
    to->edition = number();
    to->walks = flag();
    to->progress = text(META_PROGRESS_BYTES_MAX);
}

void random_replica(struct meta_replica *to)
{
    to->given = true;
    to->null_version = flag();
    to->is_mirror = flag();
    to->alias = draw();
    to->nonce = draw();
    to->mtime_ms = number();
    to->origin = draw();
    to->here = draw();
    to->etag = text(ETAG_BYTES_MAX);
    to->owner = text(128);
    attributes_draw(&to->attributes);
    const unsigned stamp = below(META_STAMP_COUNT);
    to->attributes.stamps[stamp] = number();
}

void random_origin(struct meta_origin *to)
{
    to->given = true;
    to->way = small(0, META_WAY_COPY);
    to->principal = text(META_ORIGIN_BYTES_MAX);
    to->address = text(META_ORIGIN_BYTES_MAX);
    to->request_id = text(META_ORIGIN_BYTES_MAX);
    to->host_id = text(META_ORIGIN_BYTES_MAX);
}

static void version_expire_draw(struct meta_version_expire *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->generation = number();
    to->what = small(META_EXPIRE_CURRENT, META_EXPIRE_UPLOAD);
    to->seq = number();
    to->version_nonce = draw();
    to->tags = text(40);
    raw(to->upload_id, sizeof(to->upload_id));
    to->successor = number();
    to->newer = (uint32_t)number();
    to->nonce = draw();
    to->mtime_ms = number();
}

void random_command(struct meta_command *to, uint16_t type)
{
    to->type = type;
    to->leader_ms = draw();
    if (flag()) {
        raw(to->request.client, META_CLIENT_BYTES);
        to->request.number = 1 + (number() >> 1);
    }
    newer = flag();
#define X(type_, number, level, message, name) \
    if (type == META_CMD_##type_) {            \
        name##_draw(&to->name);                \
    }
    META_COMMANDS(X)
#undef X
    newer = true;
}

/* ---- queries and answers ---- */

void random_meta_result(struct meta_result *to)
{
    to->outcome = small(0, META_BUCKET_STATE);
    to->index = number();
    to->seq = number();
    to->nonce = draw();
    to->mtime_ms = number();
    to->null_version = flag();
    to->versioned = flag();
    to->delete_marker = flag();
    to->made_marker = flag();
    to->value = number();
    to->detail = (uint32_t)number();
    raw(to->upload_id, sizeof(to->upload_id));
    to->etag = text(ETAG_BYTES_MAX);
    checksum_draw(&to->checksum);
    if (flag()) {
        bucket_draw(&to->bucket);
        to->bucket.id |= 1; /* 0: there is none */
    }
}

void random_meta_query(struct meta_query *to)
{
    to->type = (uint8_t)(1 + below(META_QRY_SPARSE));
    to->bucket = text(BUCKET_NAME_BYTES_MAX);
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->has_version = flag();
    version_draw(&to->version);
    to->want_body = flag();
    to->want_data = flag();
    to->range_first = number();
    to->range_length = number();
    raw(to->upload_id, sizeof(to->upload_id));
    to->part_number = (uint16_t)number();
    to->prefix = text(KEY_BYTES_MAX);
    to->delimiter = text(KEY_BYTES_MAX);
    to->marker = text(KEY_BYTES_MAX);
    to->marker_inclusive = flag();
    to->marker_seq = number();
    to->limit = (uint32_t)number();
    raw(to->extent.bytes, ID_BYTES);
    to->ids = text(160);
    to->from = number();
    to->name = text(256);
}

void random_meta_object_reply(struct meta_object_reply *to)
{
    to->outcome = small(0, META_INVALID);
    to->index = number();
    bucket_draw(&to->bucket);
    row_draw(&to->row);
    body_draw(&to->body);
    to->parts_count = (uint16_t)number();
    to->part_offset = number();
    to->part_size = number();
    checksum_draw(&to->part_checksum);
    to->inline_bytes = text(INLINE_BYTES_MAX);
    to->extents = array(&to->extent_count, sizeof(*to->extents));
    for (uint32_t i = 0; i < to->extent_count; i++) {
        extent_draw(&to->extents[i].extent);
        to->extents[i].offset = number();
        to->extents[i].length = number();
        to->extents[i].object_offset = number();
        if (!sealed) {
            to->extents[i].extent.transform = (struct extent_transform){ .kind = TRANSFORM_NONE }; /* no level before 10 wrote another */
            to->extents[i].extent.stored_bytes = to->extents[i].extent.logical_bytes;
        } else if (to->extents[i].extent.transform.kind == TRANSFORM_SEALED) {
            to->extents[i].part_number = (uint16_t)number();
            to->extents[i].part_offset = number();
            wrapped_key_draw(&to->extents[i].key);
        }
    }
    to->extents_until = number();
    if (to->row.has_attributes) {
        attributes_draw(&to->attributes);
    }
}

void random_meta_quotas_reply(struct meta_quotas_reply *to)
{
    to->outcome = small(0, META_INVALID);
    to->user = text(META_QUOTA_NAME_BYTES_MAX);
    to->quotas = array(&to->count, sizeof(*to->quotas));
    for (uint32_t i = 0; i < to->count; i++) {
        quota_draw(&to->quotas[i]);
    }
    to->truncated = flag();
}

void random_meta_usage_reply(struct meta_usage_reply *to)
{
    to->points = points_draw(&to->count);
    to->truncated = flag();
}

static void journal_draw(struct meta_journal *to, struct meta_reader *reader)
{
    uint64_t *const numbers[] = { &to->bucket_id, &to->readers_made, &to->written, &to->trimmed, &to->bytes, &to->begun, &to->begun_ms,
                                  &to->floor, &to->floor_ms, &to->last, &to->last_ms, &reader->id, &reader->cursor, &reader->passed,
                                  &reader->until, &reader->until_number, &reader->dropped, &reader->seen_ms };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        *numbers[i] = number();
    }
    to->bucket = text(BUCKET_NAME_BYTES_MAX);
    to->records = flag();
    to->readers = below(META_READERS_MAX + 1);
    reader->kind = small(0, META_READER_TARGET);
    reader->name = text(META_READER_NAME_BYTES_MAX);
    reader->closed = flag();
    reader->greets = flag();
}

static void change_draw(struct meta_change *to)
{
    uint64_t *const numbers[] = { &to->sequence, &to->number, &to->time_ms, &to->version_seq, &to->version_nonce, &to->size };
    struct slice *const texts[] = { &to->key, &to->etag, &to->detail, &to->principal, &to->address, &to->request_id, &to->host_id };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        *numbers[i] = number();
    }
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        *texts[i] = text(META_ORIGIN_BYTES_MAX);
    }
    to->what = small(1, sealed ? META_CHANGE_ENCRYPTION : META_CHANGE_REBUILT);
    to->cause = small(0, META_CAUSE_SALVAGE);
    to->versioned = flag();
    to->null_version = flag();
    to->delete_marker = flag();
    to->part_number = (uint16_t)below(PARTS_MAX);
}

void random_meta_changes_reply(struct meta_changes_reply *to)
{
    to->outcome = small(0, META_NO_KEY);
    journal_draw(&to->journal, &to->reader);
    to->filter = text(META_FILTER_BYTES_MAX);
    to->has_gap = flag();
    to->through = number();
    to->changes = array(&to->count, sizeof(*to->changes));
    for (uint32_t i = 0; i < to->count; i++) {
        change_draw(&to->changes[i]);
    }
}

void random_meta_journals_reply(struct meta_journals_reply *to)
{
    to->stamp = number();
    to->unchanged = flag();
    to->truncated = flag();
    to->rows = array(&to->count, sizeof(*to->rows));
    for (uint32_t i = 0; i < to->count; i++) {
        journal_draw(&to->rows[i].journal, &to->rows[i].reader);
        to->rows[i].oldest_ms = number();
    }
}

void random_meta_jobs_reply(struct meta_jobs_reply *to)
{
    to->jobs = array(&to->count, sizeof(*to->jobs));
    for (uint32_t i = 0; i < to->count; i++) {
        job_draw(&to->jobs[i]);
    }
    to->truncated = flag();
}

void random_meta_list_reply(struct meta_list_reply *to)
{
    to->outcome = small(0, META_INVALID);
    bucket_draw(&to->bucket);
    to->truncated = flag();
    to->entries = array(&to->count, sizeof(*to->entries));
    for (uint32_t i = 0; i < to->count; i++) {
        to->entries[i].is_prefix = flag();
        to->entries[i].latest = flag();
        to->entries[i].key = text(KEY_BYTES_MAX);
        if (!to->entries[i].is_prefix) {
            row_draw(&to->entries[i].row);
        }
    }
}

void random_meta_uploads_reply(struct meta_uploads_reply *to)
{
    to->outcome = small(0, META_INVALID);
    bucket_draw(&to->bucket);
    to->uploads = array(&to->count, sizeof(*to->uploads));
    for (uint32_t i = 0; i < to->count; i++) {
        upload_draw(&to->uploads[i]);
    }
    to->prefixes = array(&to->prefix_count, sizeof(*to->prefixes));
    for (uint32_t i = 0; i < to->prefix_count; i++) {
        to->prefixes[i] = text(KEY_BYTES_MAX);
    }
    to->truncated = flag();
}

void random_meta_parts_reply(struct meta_parts_reply *to)
{
    to->outcome = small(0, META_INVALID);
    upload_draw(&to->upload);
    to->parts = array(&to->count, sizeof(*to->parts));
    for (uint32_t i = 0; i < to->count; i++) {
        to->parts[i].number = (uint16_t)number();
        to->parts[i].size = number();
        to->parts[i].mtime_ms = number();
        to->parts[i].etag_md5 = text(16);
        checksum_draw(&to->parts[i].checksum);
    }
    to->truncated = flag();
}

void random_meta_buckets_reply(struct meta_buckets_reply *to)
{
    to->buckets = array(&to->count, sizeof(*to->buckets));
    for (uint32_t i = 0; i < to->count; i++) {
        bucket_draw(&to->buckets[i]);
    }
    to->truncated = flag();
}

void random_meta_documents_reply(struct meta_documents_reply *to)
{
    to->outcome = small(0, META_INVALID);
    bucket_draw(&to->bucket);
    to->documents = array(&to->count, sizeof(*to->documents));
    for (uint32_t i = 0; i < to->count; i++) {
        document_draw(&to->documents[i]);
    }
    to->truncated = flag();
}

void random_meta_extent_reply(struct meta_extent_reply *to)
{
    to->outcome = flag() ? META_OK : small(0, META_INVALID);
    if (to->outcome == META_OK) {
        extent_draw(&to->extent);
    }
}

void random_meta_exist_reply(struct meta_exist_reply *to)
{
    to->bitmap = text(300);
}

void random_meta_gc_reply(struct meta_gc_reply *to)
{
    to->items = array(&to->count, sizeof(*to->items));
    for (uint32_t i = 0; i < to->count; i++) {
        to->items[i].seq = number();
        to->items[i].index = number();
        to->items[i].kind = small(1, 2);
        if (to->items[i].kind == 1) {
            extent_draw(&to->items[i].extent);
        } else {
            raw(to->items[i].part_id, sizeof(to->items[i].part_id));
        }
    }
}

void random_meta_repair_reply(struct meta_repair_reply *to)
{
    to->extents = array(&to->count, sizeof(*to->extents));
    for (uint32_t i = 0; i < to->count; i++) {
        extent_draw(&to->extents[i]);
    }
}

void random_meta_sessions_reply(struct meta_sessions_reply *to)
{
    to->sessions = array(&to->count, sizeof(*to->sessions));
    for (uint32_t i = 0; i < to->count; i++) {
        to->sessions[i].id = number();
        raw(to->sessions[i].node.bytes, ID_BYTES);
        to->sessions[i].open = flag();
        to->sessions[i].next_counter = number();
    }
}

void random_meta_cluster_reply(struct meta_cluster_reply *to)
{
    to->revision = number();
    to->disks = array(&to->disk_count, sizeof(*to->disks));
    for (uint32_t i = 0; i < to->disk_count; i++) {
        disk_draw(&to->disks[i]);
    }
    to->groups = array(&to->group_count, sizeof(*to->groups));
    for (uint32_t i = 0; i < to->group_count; i++) {
        group_draw(&to->groups[i]);
    }
    to->sweeps = array(&to->sweep_count, sizeof(*to->sweeps));
    for (uint32_t i = 0; i < to->sweep_count; i++) {
        to->sweeps[i].group = (uint32_t)number();
        to->sweeps[i].position = (uint8_t)draw();
        raw(to->sweeps[i].from.bytes, ID_BYTES);
    }
    to->nodes = array(&to->node_count, sizeof(*to->nodes));
    for (uint32_t i = 0; i < to->node_count; i++) {
        node_draw(&to->nodes[i]);
    }
}

void random_meta_identities_reply(struct meta_identities_reply *to)
{
    to->identities = array(&to->count, sizeof(*to->identities));
    for (uint32_t i = 0; i < to->count; i++) {
        to->identities[i].access_key = text(300);
        to->identities[i].record = text(300);
    }
}

void random_meta_identity_find_reply(struct meta_identity_find_reply *to)
{
    to->revision = number();
    to->is_indexed = flag();
    to->all_changed = flag();
    to->changed_count = below(4);
    to->changed = slice_of(pool + below(1000), (size_t)to->changed_count * META_IDENTITY_TERM_BYTES);
    to->answered = (uint32_t)number();
    random_meta_identities_reply(&to->found);
}

static void bundle_draw(struct meta_bundle *to)
{
    raw(to->id.bytes, ID_BYTES);
    to->tier = number();
    to->bucket_id = number();
    to->state = small(META_BUNDLE_OPEN, META_BUNDLE_CONDEMNED);
    to->is_unsure = flag();
    to->awaits_salvage = flag();
    to->bytes = number();
    to->live_extents = number();
    to->live_bytes = number();
    to->dead_index = number();
    to->dead_ms = number();
}

static void backup_draw(struct meta_backup *to)
{
    to->name = text(META_BACKUP_NAME_BYTES_MAX);
    to->oldest_index = number();
    to->noted_ms = number();
}

static void tier_total_draw(struct meta_tier_total *to)
{
    to->tier = number();
    to->bundles = number();
    to->bytes = number();
    to->live_extents = number();
    to->live_bytes = number();
    to->open_bundles = number();
    to->dead_bundles = number();
    to->dead_bytes = number();
}

static void tier_usage_draw(struct meta_tier_usage *to)
{
    to->bucket_id = number();
    to->storage_class = text(64);
    to->versions = number();
    to->bytes = number();
    to->restoring = number();
    to->restoring_bytes = number();
    to->restored = number();
    to->restored_bytes = number();
}

static void restore_draw(struct meta_restore *to)
{
    to->id = number();
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->seq = number();
    to->nonce = number();
    to->size = number();
    to->storage_class = text(64);
    to->days = (uint32_t)number();
    to->speed = small(0, UINT8_MAX);
    to->requested_ms = number();
    to->offset = number();
    to->until_ms = number();
}

void random_meta_tiers_reply(struct meta_tiers_reply *to)
{
    to->classes = text(300);
    to->awaits_salvage = flag();
    to->totals = array(&to->total_count, sizeof(*to->totals));
    for (uint32_t i = 0; i < to->total_count; i++) {
        tier_total_draw(&to->totals[i]);
    }
    to->usages = array(&to->usage_count, sizeof(*to->usages));
    for (uint32_t i = 0; i < to->usage_count; i++) {
        tier_usage_draw(&to->usages[i]);
    }
    to->backups = array(&to->backup_count, sizeof(*to->backups));
    for (uint32_t i = 0; i < to->backup_count; i++) {
        backup_draw(&to->backups[i]);
    }
}

void random_meta_tier_usage_reply(struct meta_tier_usage_reply *to)
{
    to->usages = array(&to->count, sizeof(*to->usages));
    for (uint32_t i = 0; i < to->count; i++) {
        tier_usage_draw(&to->usages[i]);
    }
    to->truncated = flag();
}

void random_meta_bundles_reply(struct meta_bundles_reply *to)
{
    to->bundles = array(&to->count, sizeof(*to->bundles));
    for (uint32_t i = 0; i < to->count; i++) {
        bundle_draw(&to->bundles[i]);
    }
    to->truncated = flag();
}

void random_meta_tallies_reply(struct meta_tallies_reply *to)
{
    to->is_counted = flag();
    to->next_group = number();
    to->tallies = array(&to->count, sizeof(*to->tallies));
    for (uint32_t i = 0; i < to->count; i++) {
        struct extent extent = { .group = 0 };
        extent_draw(&extent);
        to->tallies[i] = meta_tally_of(&extent);
    }
}

void random_meta_space_reply(struct meta_space_reply *to)
{
    to->next = slice_str(flag() ? "cursor" : "");
    to->rows = (uint32_t)number();
    to->is_sampled = flag();
    to->sums = array(&to->count, sizeof(*to->sums));
    for (uint32_t i = 0; i < to->count; i++) {
        struct meta_space_sum *sum = &to->sums[i];
        sum->kind.class_k = (uint8_t)below(CODE_K_MAX + 1);
        sum->kind.class_m = (uint8_t)below(CODE_M_MAX + 1);
        sum->kind.is_small = flag();
        sum->kind.has_own_class = flag();
        sum->data_bytes = number();
        sum->parity_bytes = number();
        sum->dead_bytes = number();
        sum->shared_bytes = number();
        sum->foreign_bytes = number();
        sum->compressed_bytes = number();
        sum->saved_bytes = number();
    }
}

void random_meta_restores_reply(struct meta_restores_reply *to)
{
    to->restores = array(&to->count, sizeof(*to->restores));
    for (uint32_t i = 0; i < to->count; i++) {
        restore_draw(&to->restores[i]);
    }
    to->truncated = flag();
}

void random_meta_setting_reply(struct meta_setting_reply *to)
{
    to->outcome = small(0, META_INVALID);
    to->value = text(300);
}

void random_meta_status(struct meta_status *to)
{
    uint64_t *fields = (uint64_t *)to;
    for (size_t i = 0; i < sizeof(*to) / sizeof(*fields); i++) {
        fields[i] = number();
    }
}

void random_meta_leader(struct meta_leader *to)
{
    raw(to->node.bytes, ID_BYTES);
    to->term = draw();
    to->address = text(META_ADDRESS_BYTES_MAX);
}

void random_meta_tokens_reply(struct meta_tokens_reply *to)
{
    to->tokens = array(&to->count, sizeof(*to->tokens));
    for (uint32_t i = 0; i < to->count; i++) {
        token_draw(&to->tokens[i].token);
        to->tokens[i].used = flag();
        raw(to->tokens[i].used_by, META_HASH_BYTES);
    }
}

void random_meta_inline_reply(struct meta_inline_reply *to)
{
    to->bucket_id = number();
    to->key = text(KEY_BYTES_MAX);
    to->seq = number();
    to->more = flag();
    to->class_k = small(0, CODE_K_MAX);
    to->class_m = small(0, CODE_M_MAX);
    to->objects = array(&to->count, sizeof(*to->objects));
    for (uint32_t i = 0; i < to->count; i++) {
        to->objects[i].seq = number();
        to->objects[i].record = text(300);
    }
}

/* ---- nodes ---- */

static void header_draw(struct shard_header *to)
{
    struct extent extent = { 0 };
    extent_draw(&extent);
    raw(to->cluster.bytes, ID_BYTES);
    to->extent = extent.id;
    to->code = extent.code;
    to->index = (uint8_t)below(to->code.k + to->code.m);
    to->transform = extent.transform;
    to->logical_bytes = extent.logical_bytes;
    to->stored_bytes = extent.stored_bytes;
    to->cell_count = 1 + below(20);
    to->shard_bytes = to->cell_count * to->code.cell_bytes - below(to->code.cell_bytes);
    to->owner.bucket_id = draw();
    to->owner.key = text(KEY_BYTES_MAX);
    to->owner.session = draw();
    raw(to->owner.upload_id, sizeof(to->owner.upload_id));
    to->owner.part_number = (uint16_t)draw();
    to->owner.object_offset = number();
    to->owner.proposer_wall_ms = draw();
}

/* `count` pieces, all of the same length. */
static struct slice pieces(uint32_t count, size_t each)
{
    return slice_of(pool, count * each);
}

static void name_draw(struct disk_id *disk, struct extent_id *extent, uint8_t *index)
{
    raw(disk->bytes, ID_BYTES);
    raw(extent->bytes, ID_BYTES);
    *index = small(0, CODE_SHARDS_MAX - 1);
}

void random_node_shard_put(struct node_shard_put *to)
{
    raw(to->disk.bytes, ID_BYTES);
    header_draw(&to->header);
    to->cell_crcs = pieces(to->header.cell_count, sizeof(uint32_t));
    to->footer = text(300);
}

void random_node_shard_open(struct node_shard_open *to)
{
    raw(to->disk.bytes, ID_BYTES);
    header_draw(&to->header);
}

void random_node_shard_write(struct node_shard_write *to)
{
    name_draw(&to->disk, &to->extent, &to->index);
    to->first_cell = (uint32_t)number();
    to->cell_crcs = pieces(below(20), sizeof(uint32_t));
}

void random_node_shard_commit(struct node_shard_commit *to)
{
    name_draw(&to->disk, &to->extent, &to->index);
    to->footer = text(300);
}

void random_node_shard_name(struct node_shard_name *to)
{
    name_draw(&to->disk, &to->extent, &to->index);
}

void random_node_shard_read(struct node_shard_read *to)
{
    name_draw(&to->disk, &to->extent, &to->index);
    to->first_cell = (uint32_t)number();
    to->cell_count = (uint32_t)number();
}

void random_node_shard_read_reply(struct node_shard_read_reply *to)
{
    to->cell_crcs = pieces(below(20), sizeof(uint32_t));
    to->cell_bytes = (uint32_t)number();
    to->shard_cell_count = (uint32_t)number();
}

void random_node_shard_stat_reply(struct node_shard_stat_reply *to)
{
    header_draw(&to->header);
    to->footer = text(300);
    to->segment = number();
    to->offset = number();
}

void random_node_shard_free(struct node_shard_free *to)
{
    raw(to->disk.bytes, ID_BYTES);
    to->count = below(5);
    to->names = pieces(to->count, ID_BYTES + 1);
}

void random_node_shard_list(struct node_shard_list *to)
{
    raw(to->disk.bytes, ID_BYTES);
    raw(to->first.bytes, ID_BYTES);
    raw(to->end.bytes, ID_BYTES);
    to->limit = (uint32_t)number();
}

void random_node_shard_list_reply(struct node_shard_list_reply *to)
{
    to->count = below(5);
    to->names = pieces(to->count, ID_BYTES + 1);
    to->more = flag();
}

void random_node_disk_status(struct node_disk_status *to)
{
    raw(to->disk.bytes, ID_BYTES);
}

void random_node_disk_status_reply(struct node_disk_status_reply *to)
{
    to->count = below(4);
    for (uint32_t i = 0; i < to->count; i++) {
        struct node_disk_status_entry *entry = &to->entries[i];
        raw(entry->disk.bytes, ID_BYTES);
        entry->state = small(DISK_ONLINE, DISK_ABSENT);
        entry->path = text(300);
        entry->reason = text(300);
        entry->total_bytes = number();
        entry->free_bytes = number();
        entry->used_bytes = number();
        entry->dead_bytes = number();
        entry->shard_count = number();
        entry->write_queue_bytes = number();
        entry->fsync_count = number();
        entry->scrub_age_ms = draw();
    }
}

/* ---- the cluster ---- */

static void voters_draw(uint32_t *ret_count, struct cluster_voter *voters)
{
    *ret_count = below(CLUSTER_VOTERS_MAX + 1);
    for (uint32_t i = 0; i < *ret_count; i++) {
        raw(voters[i].node.bytes, ID_BYTES);
        voters[i].address = text(CLUSTER_ADDRESS_BYTES_MAX);
    }
}

void random_cluster_join(struct cluster_join *to)
{
    to->role = (uint8_t)draw();
    to->token_id = pieces(1, 8);
    to->token_secret = pieces(1, 16);
    raw(to->node.bytes, ID_BYTES);
    to->csr = text(300);
    to->address = text(CLUSTER_ADDRESS_BYTES_MAX);
    to->name = text(CLUSTER_NAME_BYTES_MAX);
    to->zone = text(CLUSTER_NAME_BYTES_MAX);
    to->rack = text(CLUSTER_NAME_BYTES_MAX);
    to->version = text(CLUSTER_NAME_BYTES_MAX);
}

void random_cluster_join_reply(struct cluster_join_reply *to)
{
    raw(to->cluster.bytes, ID_BYTES);
    to->certificate = text(300);
    to->ca = text(300);
    to->ca_key = text(300);
    to->credentials = text(300);
    voters_draw(&to->voter_count, to->voters);
}

void random_cluster_renew(struct cluster_renew *to)
{
    to->csr = text(300);
}

void random_node_heartbeat(struct node_heartbeat *to)
{
    to->address = text(CLUSTER_ADDRESS_BYTES_MAX);
    to->started_ms = draw();
    to->version = text(CLUSTER_NAME_BYTES_MAX);
    to->disks = text(300);
}

void random_node_heartbeat_reply(struct node_heartbeat_reply *to)
{
    to->map_revision = draw();
    to->leads = flag();
    voters_draw(&to->voter_count, to->voters);
    to->away_count = below(5);
    raw(to->away, to->away_count * sizeof(to->away[0]));
}

void random_admin_request(struct admin_request *to)
{
    to->method = text(ADMIN_FORWARD_PATH_BYTES_MAX);
    to->path = text(ADMIN_FORWARD_PATH_BYTES_MAX);
    to->query = text(300);
    to->body = text(300);
}

void random_admin_relay(struct admin_relay *to)
{
    to->method = text(ADMIN_FORWARD_PATH_BYTES_MAX);
    to->target = text(300);
    to->body = text(300);
    to->headers = text(300);
    to->peer = text(64);
    to->client_address = text(64);
    to->client_uses_tls = (uint8_t)below(2);
}

void random_admin_reply(struct admin_reply *to)
{
    to->status = 100 + below(500);
    to->text = text(300);
}

void random_node_damage(struct node_damage *to)
{
    to->count = below(5);
    for (uint32_t i = 0; i < to->count; i++) {
        raw(to->shards[i].disk.bytes, ID_BYTES);
        raw(to->shards[i].extent.bytes, ID_BYTES);
        to->shards[i].index = (uint8_t)draw();
    }
}

void random_begin(struct arena *memory, uint64_t seed)
{
    arena = memory;
    chance = seed;
    sealed = false;
    newer = true;
    raw(pool, sizeof(pool));
}

void random_sealed(void)
{
    sealed = true;
}
