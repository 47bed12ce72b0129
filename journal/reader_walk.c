#include "journal/reader_walk.h"

#include "service/service_context.h"

#define ARENA_BYTES (8u << 20)

unsigned journal_ask(struct service_context *process, struct job_call *call, const struct meta_query *query, struct error *e)
{
    job_call_end(call);
    arena_init(&call->arena, ARENA_BYTES);
    return wait_query(process->meta, process->completions, &call->arena, &call->op, query, e) == ERRC_OK ? 200 : 503;
}

unsigned journal_rows_visit(struct service_context *process,
                            unsigned (*visit)(void *data, const struct meta_reader_row *row, struct error *e), void *data, struct error *e)
{
    struct meta_query query = { .type = META_QRY_JOURNALS, .want_body = true };
    struct job_call call = { .op.client = NULL };
    unsigned status = 200;
    for (bool more = process->hooks->level(process) >= META_JOURNAL_LEVEL; more && status == 200;) {
        const struct meta_journals_reply *page = &call.op.journals;
        status = journal_ask(process, &call, &query, e);
        more = status == 200 && page->truncated;
        for (uint32_t i = 0; status == 200 && i < page->count; i++) {
            query.bucket_id = page->rows[i].journal.bucket_id;
            status = page->rows[i].reader.kind != 0 ? visit(data, &page->rows[i], e) : 200;
        }
    }
    job_call_end(&call);
    return status;
}
