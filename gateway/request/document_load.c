#include "gateway/request/document_load.h"

static void load_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    struct s3_xml_node *root = NULL;
    r->document = NULL;
    r->document_status = op->status;
    if (op->status == ERRC_OK && op->documents.outcome == META_OK && op->documents.count > 0) {
        /* Checked again: it may be of another version of this program. */
        enum s3_error code = s3_document_read(&r->scratch, op->documents.documents[0].value, META_DOCUMENT_BYTES_MAX,
                                              r->document_type, &root, NULL);
        r->document = code == S3_ERROR_NONE ? root : NULL;
        r->document_status = code == S3_ERROR_NONE ? ERRC_OK : ERRC_CORRUPT;
    }
    r->document_next(r);
}

void document_load(struct request *r, enum meta_document_kind kind, const struct s3_document *document, request_step *next)
{
    struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = r->s3.bucket, .from = META_DOC_BIT(kind), .limit = 1 };
    r->document_type = document;
    r->document_next = next;
    (void)request_query(r, &query, load_asked); /* found again as r->calls */
}
