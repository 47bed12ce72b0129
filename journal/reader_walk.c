#include "journal/reader_walk.h"

#include "service/service_context.h"

unsigned journal_rows_visit(struct service_context *process,
                            unsigned (*visit)(void *data, const struct meta_reader_row *row, struct error *e), void *data, struct error *e)
{
    if (process->hooks->level(process) < META_JOURNAL_LEVEL) {
        return 200;
    }
    META_PAGES(pages, .type = META_QRY_JOURNALS, .want_body = true);
    const struct meta_journals_reply *page = &pages.call.op.journals;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const unsigned status = page->rows[i].reader.kind != 0 ? visit(data, &page->rows[i], e) : 200;
            if (status != 200) {
                return status;
            }
        }
    }
    return http_status_of(pages.status);
}
