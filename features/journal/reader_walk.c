#include "features/journal/reader_walk.h"

#include "features/service/service_context.h"

enum errc journal_rows_visit(struct service_context *process,
                             enum errc (*visit)(void *data, const struct meta_reader_row *row, struct error *e), void *data,
                             struct error *e)
{
    unsigned level = 0; /* from the metadata: `mc admin config` gets here in a gateway, which has no voter */
    const enum errc rc = meta_level_read(process, &level, e);
    if (rc != ERRC_OK || level < META_JOURNAL_LEVEL) {
        return rc;
    }
    META_PAGES(pages, .type = META_QRY_JOURNALS, .want_body = true);
    const struct meta_journals_reply *page = &pages.call.op.journals;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; pages.status == ERRC_OK && i < page->count; i++) {
            if (page->rows[i].reader.kind != 0) {
                pages.status = visit(data, &page->rows[i], e);
            }
        }
    }
    return pages.status;
}
