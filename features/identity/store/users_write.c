#include "features/identity/store/users_write.h"

#include "common/base/mem.h"
#include "features/identity/store/users_read.h"
#include "features/service/service_context.h"
#include "gateway/access/identity_entry.h"

/* From the sealed bytes: the index says what readers will find there. A record of an unknown kind is found by nothing that is asked. */
static void terms_make(struct service_context *process, struct slice name, struct slice record, struct identity_terms *ret)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    identity_record_key(process->credentials, key);
    struct identity_entry *entry = identity_entry_open(name, record, key);
    *ret = (struct identity_terms){ .all[0] = identity_term_name(IDENTITY_KIND_END, name), .count = 1 };
    if (entry != NULL) {
        identity_terms_of(entry->identity, ret);
    }
    process->hooks->key_terms_add(key, name, record, ret);
    mem_wipe(key, sizeof(key));
    identity_entry_unref(entry);
}

struct meta_command users_write_command(struct service_context *process, struct slice name, struct slice record,
                                        struct identity_terms *terms)
{
    if (terms == NULL) {
        return (struct meta_command){ .type = META_CMD_IDENTITY_PUT,
                                      .identity_put = { .access_key = name, .record = record, .remove = record.len == 0 } };
    }
    terms->count = 0;
    if (record.len > 0) {
        terms_make(process, name, record, terms);
    }
    return (struct meta_command){
        .type = META_CMD_IDENTITY_SET,
        .identity_set = { .step = record.len > 0 ? META_IDENTITY_PUT : META_IDENTITY_REMOVE, .name = name, .record = record,
                          .term_count = terms->count, .terms = slice_of(terms->all, terms->count * sizeof(terms->all[0])) },
    };
}

enum errc users_record_index(struct service_context *process, const struct meta_identity *record, uint64_t revision, uint8_t *ret_outcome,
                             struct error *e)
{
    struct identity_terms terms;
    terms_make(process, record->access_key, record->record, &terms);
    const struct meta_command command = {
        .type = META_CMD_IDENTITY_SET,
        .identity_set = { .step = META_IDENTITY_INDEX, .name = record->access_key, .term_count = terms.count, .check = true,
                          .terms = slice_of(terms.all, terms.count * sizeof(terms.all[0])), .revision = revision },
    };
    return meta_call_outcome(process, &command, ret_outcome, e);
}

enum errc users_index_build(struct service_context *process, uint64_t revision, uint8_t *ret_outcome, struct error *e)
{
    const struct meta_command end = { .type = META_CMD_IDENTITY_SET,
                                      .identity_set = { .step = META_IDENTITY_INDEXED, .check = true, .revision = revision } };
    META_PAGES(pages, .type = META_QRY_IDENTITIES);
    const struct meta_identities_reply *page = &pages.call.op.identities;
    *ret_outcome = META_OK;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const enum errc rc = users_record_index(process, &page->identities[i], revision, ret_outcome, e);
            if (rc != ERRC_OK || *ret_outcome != META_OK) {
                return rc;
            }
        }
    }
    return pages.status == ERRC_OK ? meta_call_outcome(process, &end, ret_outcome, e) : pages.status;
}
