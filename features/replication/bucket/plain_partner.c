/*
 * Any other S3 service gives a copy its own id and time. So a copy has the id of its original in user metadata, and is found again by a
 * listing of its key and a HEAD of each version of that size. Delete markers have no metadata: only the one on top is told from others.
 */
#include "common/base/mem.h"
#include "features/journal/duty_record.h"
#include "features/replication/bucket/lane.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_lock.h"
#include "gateway/s3/s3_result.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/s3/version_id.h"

#include <stdlib.h>

#define SOURCE_NAME "cairn-source-version"
#define SOURCE_HEADER "x-amz-meta-" SOURCE_NAME
#define METADATA_BYTES_MAX 2048
#define PAGE_ROWS          100
#define PAGES_MAX          1000

struct far_version {
    char *id, *etag;
    uint64_t size;
    bool is_asked;
    char source[VERSION_ID_TEXT_BYTES];
};

/* Of the lane's key, before the lane made any. */
struct far_versions {
    struct far_version *all;
    size_t count;
    char *top_marker; /* the id of its current version, if that is a delete marker */
    bool has_grown;
};

void plain_partner_forget(struct lane *lane)
{
    for (size_t i = 0; lane->far != NULL && i < lane->far->count; i++) {
        mem_free(lane->far->all[i].id);
        mem_free(lane->far->all[i].etag);
    }
    if (lane->far != NULL) {
        mem_free(lane->far->all);
        mem_free(lane->far->top_marker);
        mem_free(lane->far);
        lane->far = NULL;
    }
}

/* ---- finding a copy ---- */

static char *text_of(struct slice text)
{
    return mem_strndup(text.len > 0 ? (const char *)text.data : "", text.len);
}

/* Returns whether the page had this key alone. */
static bool page_take(struct lane *lane, const struct remote_page *page)
{
    struct far_versions *far = lane->far;
    bool is_alone = true;
    for (const struct remote_entry *entry = page->entries; entry < page->entries + page->count; entry++) {
        if (!slice_equal(entry->key, lane->key)) {
            is_alone = false;
        } else if (!entry->is_marker) {
            far->all = mem_realloc(far->all, (far->count + 1) * sizeof(*far->all));
            far->all[far->count++] =
                (struct far_version){ .id = text_of(entry->version_id), .etag = text_of(entry->etag), .size = entry->size };
        } else if (far->top_marker == NULL && entry->is_latest) {
            far->top_marker = text_of(entry->version_id);
        }
    }
    return is_alone;
}

static enum reason far_list(struct lane *lane)
{
    if (lane->far != NULL) {
        return REASON_NONE;
    }
    REMOTE_SCRATCH(markers);
    struct remote_listing listing = { .versions = true, .prefix = lane->key, .limit = PAGE_ROWS };
    enum reason reason = REASON_NONE;
    lane->far = mem_zalloc(sizeof(*lane->far));
    for (unsigned pages = 0; reason == REASON_NONE && pages < PAGES_MAX && lane->far->count < PAGES_MAX * PAGE_ROWS; pages++) {
        REMOTE_SCRATCH(arena);
        struct remote_page page;
        reason = lane_list(lane, &listing, &arena, &page);
        if (reason == REASON_NONE && !(page_take(lane, &page) && remote_listing_advance(&listing, &page, &markers))) {
            return REASON_NONE;
        }
    }
    plain_partner_forget(lane);
    return reason != REASON_NONE ? reason : lane_fail(lane, REASON_REFUSED, "its list of one key's versions does not end");
}

static void version_call_init(const struct lane *lane, struct s3_call *call, const char *method, const char *id)
{
    lane_call_init(lane, call, method);
    s3_call_param(call, "versionId", slice_str(id));
}

/* The copies of a version one by one, from *at on: a crash may have left several. *ret NULL: there is no more.
 * etag: what tells one that names no original; may be empty. */
static enum reason far_find(struct lane *lane, const struct meta_version_id *version, uint64_t size, struct slice etag, size_t *at,
                            struct far_version **ret)
{
    char source[VERSION_ID_TEXT_BYTES];
    enum reason reason = far_list(lane);
    version_id_format(lane->partner->shop->cipher, version, source);
    for (*ret = NULL; reason == REASON_NONE && *ret == NULL && *at < lane->far->count; ++*at) {
        struct far_version *far = &lane->far->all[*at];
        struct s3_call call;
        if (far->size == size && !far->is_asked) {
            version_call_init(lane, &call, "HEAD", far->id);
            reason = lane_call(lane, &call);
            reason = call.status == 404 ? REASON_NONE : reason;
            far->is_asked = reason == REASON_NONE;
            duty_record_text(far->source, sizeof(far->source), s3_call_answer_header(&call, SOURCE_HEADER));
            s3_call_end(&call);
        }
        bool is_alike = far->is_asked && far->size == size && far->source[0] == '\0' && etag.len > 0 &&
            memmem(far->etag, strlen(far->etag), etag.data, etag.len) != NULL;
        *ret = is_alike || strcmp(far->source, source) == 0 ? far : NULL;
    }
    return reason;
}

/* ---- attributes ---- */

/* An event hold is told as the time that it stands for now. False: there is no retention, or it has ended. */
static bool retention_text(const struct lane *lane, char ret_until[S3_TIME_ISO_BYTES])
{
    const struct meta_attributes *attributes = &lane_version(lane)->attributes;
    uint64_t wall_ms = env_wall_ms(lane->partner->shop->caller.env), until_ms = meta_retained_until(attributes, wall_ms);
    s3_time_iso(until_ms, ret_until);
    return attributes->lock_mode != META_LOCK_NONE && until_ms > wall_ms + remote_link_config(lane->remote)->timeout_ms;
}

/* Also a null version is named by an id. */
static struct meta_version_id source_id(const struct meta_row *row)
{
    return (struct meta_version_id){ .seq = meta_row_public_seq(row), .nonce = row->nonce, .foreign_id = row->foreign_id };
}

static bool has_room(const struct lane *lane)
{
    const size_t foreign_bytes = lane_version(lane)->row.foreign_id.len, id_bytes = foreign_bytes > 0 ? foreign_bytes : VERSION_ID_DIGITS;
    return lane_version(lane)->body.user_metadata.len + sizeof(SOURCE_HEADER) + id_bytes < METADATA_BYTES_MAX;
}

static void head_write(struct lane *lane, struct s3_call *call)
{
    const struct meta_object_reply *version = lane_version(lane);
    char source[VERSION_ID_TEXT_BYTES], until[S3_TIME_ISO_BYTES];
    struct enc tags = ENC_INIT;
    struct meta_pair pair;
    for (size_t i = 0; i < call->header_count && i < S3_CALL_HEADERS_MAX; i++) { /* of a copy that has come back */
        if (s3_name_equal(call->headers[i].name, SOURCE_HEADER)) {
            call->headers[i] = call->headers[--call->header_count % S3_CALL_HEADERS_MAX];
        }
    }
    const struct meta_version_id id = source_id(&version->row);
    version_id_format(lane->partner->shop->cipher, &id, source);
    if (has_room(lane)) {
        s3_call_header(call, SOURCE_HEADER, slice_str(source));
    }
    for (size_t at = 0; meta_pairs_next(version->attributes.tags, &at, &pair);) {
        enc_format(&tags, "%s", tags.len > 0 ? "&" : "");
        s3_uri_encode(&tags, pair.name, false);
        enc_u8(&tags, '=');
        s3_uri_encode(&tags, pair.value, false);
    }
    if (tags.len > 0) {
        s3_call_header(call, "x-amz-tagging", enc_slice(&tags));
    }
    if (retention_text(lane, until)) {
        s3_call_header(call, "x-amz-object-lock-mode", slice_str(s3_lock_mode_name((enum s3_lock_mode)version->attributes.lock_mode)));
        s3_call_header(call, "x-amz-object-lock-retain-until-date", slice_str(until));
    }
    if (version->attributes.hold == META_HOLD_ON) {
        s3_call_header(call, "x-amz-object-lock-legal-hold", slice_str("ON"));
    }
    if (lane->errand->terms.gives_ownership) {
        s3_call_header(call, "x-amz-acl", slice_str("bucket-owner-full-control"));
    }
    enc_free(&tags);
}

/* Frees the document. */
static enum reason document_put(struct lane *lane, const char *id, const char *name, struct enc *document)
{
    struct s3_call call;
    version_call_init(lane, &call, "PUT", id);
    s3_call_param(&call, name, SLICE_EMPTY);
    call.body = enc_slice(document);
    enum reason reason = lane_call(lane, &call);
    if ((reason == REASON_DENIED || reason == REASON_REFUSED) && strcmp(name, "retention") == 0) { /* a shorter one; not all keys may */
        s3_call_header(&call, "x-amz-bypass-governance-retention", slice_str("true"));
        reason = lane_call(lane, &call);
    }
    s3_call_end(&call);
    enc_free(document);
    return reason;
}

/* Those that were changed since it was written. */
static enum reason attributes_send(struct lane *lane, const char *id)
{
    const struct meta_attributes *attributes = &lane_version(lane)->attributes;
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    char until[S3_TIME_ISO_BYTES];
    struct enc document = ENC_INIT;
    struct meta_pair pair;
    size_t count = 0;
    enum reason reason = REASON_NONE;
    for (size_t at = 0; count < S3_OBJECT_TAGS_MAX && meta_pairs_next(attributes->tags, &at, &pair);) {
        tags[count++] = (struct s3_tag){ pair.name, pair.value };
    }
    if (attributes->stamps[META_STAMP_TAGS] != 0) {
        s3_result_tagging(&document, tags, count);
        reason = document_put(lane, id, "tagging", &document);
    }
    bool is_retained = retention_text(lane, until);
    if (reason == REASON_NONE && attributes->stamps[META_STAMP_RETENTION] != 0 &&
        (is_retained || attributes->lock_mode == META_LOCK_NONE)) {
        s3_xml_root(&document, "Retention");
        if (is_retained) {
            enc_format(&document, "<Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate>",
                       s3_lock_mode_name((enum s3_lock_mode)attributes->lock_mode), until);
        }
        s3_xml_close(&document, "Retention");
        reason = document_put(lane, id, "retention", &document);
    }
    if (reason == REASON_NONE && attributes->stamps[META_STAMP_HOLD] != 0) {
        s3_xml_root(&document, "LegalHold");
        enc_format(&document, "<Status>%s</Status></LegalHold>", attributes->hold == META_HOLD_ON ? "ON" : "OFF");
        reason = document_put(lane, id, "legal-hold", &document);
    }
    return reason;
}

/* ---- keys ---- */

static size_t leading_slashes(struct slice key)
{
    size_t count = 0;
    while (count < key.len && key.data[count] == '/') {
        count++;
    }
    return count;
}

/*
 * MinIO drops the slash that a key begins with, and would write or delete another object. Beginning an upload changes no object, and its
 * answer names the key as the service has understood it.
 */
static enum reason leading_slash_check(struct lane *lane)
{
    if (!slice_starts(lane->key, slice_str("/")) || atomic_load(&lane->partner->keeps_leading_slashes)) {
        return REASON_NONE;
    }
    struct s3_call begin, end;
    lane_call_init(lane, &begin, "POST");
    s3_call_param(&begin, "uploads", SLICE_EMPTY);
    begin.result_element = "UploadId";
    enum reason reason = lane_call(lane, &begin);
    if (reason != REASON_NONE) {
        s3_call_end(&begin);
        return reason;
    }
    lane_call_init(lane, &end, "DELETE");
    s3_call_param(&end, "uploadId", s3_call_answer_text(&begin, "UploadId"));
    end.outlasts_stop = true;
    (void)lane_call(lane, &end); /* an upload without parts takes no room */
    if (leading_slashes(s3_call_answer_text(&begin, "Key")) == leading_slashes(lane->key)) {
        atomic_store(&lane->partner->keeps_leading_slashes, true);
    } else {
        reason = lane_fail(lane, REASON_REFUSED, "the remote drops the leading slash of a key, and would overwrite another object");
    }
    s3_call_end(&end);
    s3_call_end(&begin);
    return reason;
}

/* ---- doors ---- */

static enum reason delete_send(struct lane *lane, const char *id)
{
    struct s3_call call;
    lane_call_init(lane, &call, "DELETE");
    if (id != NULL) {
        s3_call_param(&call, "versionId", slice_str(id));
    }
    enum reason reason = lane_call(lane, &call);
    s3_call_end(&call);
    return reason;
}

/* One from long ago, between copies that are there, would hide the newest. */
static enum reason marker_send(struct lane *lane, struct sending *sending)
{
    const uint64_t seq = lane_version(lane)->row.seq;
    enum reason reason = sending->is_new ? REASON_NONE : far_list(lane);
    bool is_on_top = sending->is_new || (reason == REASON_NONE && lane->far->has_grown);
    if (reason == REASON_NONE && !is_on_top && lane->far->top_marker == NULL) {
        reason = sending->is_owed ? REASON_NONE : lane_look(lane, NULL);
        is_on_top = lane_version(lane)->row.seq == seq;
    }
    reason = reason == REASON_NONE && is_on_top ? delete_send(lane, NULL) : reason;
    lane->has_made = reason == REASON_NONE && is_on_top;
    lane->has_found_top = lane->far != NULL && lane->far->top_marker != NULL;
    if (lane->has_made && lane->far != NULL) {
        lane->far->has_grown = true;
    }
    sending->is_there = reason == REASON_NONE;
    return reason;
}

enum reason plain_partner_send(struct lane *lane, struct sending *sending)
{
    const struct meta_row *row = &lane_version(lane)->row;
    const struct meta_version_id version = source_id(row);
    struct transfer transfer = { .head = head_write, .rule = sending->rule };
    enum reason reason = leading_slash_check(lane);
    struct far_version *far = NULL;
    if (reason != REASON_NONE) {
        return reason;
    }
    if (row->delete_marker) {
        return sending->may_make ? marker_send(lane, sending) : REASON_NONE;
    }
    for (size_t at = 0; !sending->is_new && reason == REASON_NONE && (at == 0 || far != NULL);) {
        reason = far_find(lane, &version, row->size, has_room(lane) ? SLICE_EMPTY : row->etag, &at, &far);
        lane->has_found_top = lane->has_found_top || (far != NULL && far == lane->far->all && lane->far->top_marker == NULL);
        reason = reason == REASON_NONE && far != NULL ? attributes_send(lane, far->id) : reason;
        sending->is_there = sending->is_there || far != NULL;
        at += at == 0;
    }
    if (reason == REASON_NONE && !sending->is_there && sending->may_make) {
        reason = transfer_run(lane, &transfer);
        sending->is_there = lane->has_made;
    }
    if (lane->has_made && lane->far != NULL) {
        lane->far->has_grown = true;
    }
    return reason;
}

enum reason plain_partner_delete(struct lane *lane, const struct item *item)
{
    const struct meta_version_id version = { item->version.seq, item->version.nonce, false, slice_str(item->foreign_id) };
    struct far_version *far = NULL;
    plain_partner_forget(lane);
    enum reason reason = leading_slash_check(lane);
    if (reason != REASON_NONE) {
        return reason;
    }
    reason = far_list(lane);
    if (reason == REASON_NONE && item->was_marker && lane->far->top_marker != NULL) {
        reason = lane_look(lane, NULL);
        reason = reason == REASON_NONE && !lane_version(lane)->row.delete_marker ? delete_send(lane, lane->far->top_marker) : reason;
    }
    for (size_t at = 0; reason == REASON_NONE && !item->was_marker && at < lane->far->count;) {
        reason = far_find(lane, &version, item->size, SLICE_EMPTY, &at, &far);
        reason = reason == REASON_NONE && far != NULL ? delete_send(lane, far->id) : reason;
    }
    plain_partner_forget(lane);
    return reason;
}
