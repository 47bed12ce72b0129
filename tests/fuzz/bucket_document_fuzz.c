/*
 * Fuzz target: every configuration document of a bucket. What passes is written as it would be stored, passes again, and is written
 * the same; requests are then matched against it.
 */
#include "gateway/events/notification.h"
#include "gateway/s3/documents/s3_cors.h"
#include "gateway/s3/documents/s3_website.h"
#include "gateway/s3/s3_tags.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define ARENA_BYTES (32u << 20)
#define BYTES_MAX (8u << 20) /* beyond what any input of the fuzzer grows to */

static const struct s3_document *const documents[] = {
    &s3_document_tagging, &s3_document_cors, &s3_document_website, &s3_document_payment, &s3_document_accelerate,
    &s3_document_default_class, &s3_document_encryption, &s3_document_lifecycle, &s3_document_analytics, &s3_document_metrics,
    &s3_document_inventory, &s3_document_tiering, &notification_document, &s3_document_logging,
};

static void use(struct arena *arena, const struct s3_document *document, const struct s3_xml_node *root)
{
    struct s3_cors_request request = { slice_str("http://www.example.com"), slice_str("GET"), slice_str("x-amz-date, a") };
    struct s3_cors_answer answer;
    struct s3_website_place place = { .host = slice_str("site"), .key = slice_str("docs/a b") };
    struct s3_website_redirect redirect;
    if (document == &s3_document_cors && s3_cors_allows(arena, root, &request, &answer) && answer.origin.len == 0) {
        abort();
    }
    if (document == &s3_document_website && !s3_website_redirect_all(arena, root, &place, &redirect) &&
        s3_website_key(arena, root, SLICE_EMPTY).len == 0) {
        abort();
    }
    for (unsigned error = 0; document == &s3_document_website && error <= 404; error += 404) {
        if (s3_website_route(arena, root, &place, error, &redirect) && (redirect.status <= 300 || redirect.status > 399)) {
            abort();
        }
    }
}

static void check_again(struct arena *arena, const struct s3_document *document, const struct s3_xml_node *root)
{
    struct enc first = { NULL, 0, 0 }, second = { NULL, 0, 0 };
    struct s3_xml_node *again;
    s3_xml_tree_write(&first, root);
    enum s3_error code = s3_document_read(arena, enc_slice(&first), BYTES_MAX, document, &again, NULL);
    if (code == S3_ERROR_NONE) {
        s3_xml_tree_write(&second, again);
    }
    /* A full arena is no defect. */
    if (code != S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED && !slice_equal(enc_slice(&first), enc_slice(&second))) {
        abort();
    }
    enc_free(&first);
    enc_free(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (size_t i = 0; i < sizeof(documents) / sizeof(documents[0]); i++) {
        struct arena arena;
        struct s3_xml_node *root;
        arena_init(&arena, ARENA_BYTES);
        if (s3_document_read(&arena, slice_of(data, size), BYTES_MAX, documents[i], &root, NULL) == S3_ERROR_NONE) {
            enum s3_error as_new = documents[i]->check_new != NULL ? documents[i]->check_new(&arena, root, NULL) : S3_ERROR_NONE;
            (void)as_new; /* both are fine */
            use(&arena, documents[i], root);
            check_again(&arena, documents[i], root);
        }
        arena_done(&arena);
    }
    return 0;
}
