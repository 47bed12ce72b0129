/* Greetings, link reports, key copies, recovery files and CA bundles. Whatever is read is written in a form that can be read again. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/messages/link_report.h"
#include "common/messages/recovery_messages.h"
#include "server/datadir/authority_bundle.h"
#include "server/datadir/recovery_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define X(message)                                                                                                                         \
    static void message##_try(struct slice bytes)                                                                                          \
    {                                                                                                                                      \
        struct message decoded;                                                                                                            \
        struct enc enc = ENC_INIT;                                                                                                         \
        if (message##_decode(bytes, &decoded) == ERRC_OK) {                                                                                \
            message##_encode(&enc, &decoded);                                                                                              \
            enum errc rc = message##_decode(enc_slice(&enc), &decoded);                                                                    \
            ASSERT(rc == ERRC_OK);                                                                                                         \
        }                                                                                                                                  \
        enc_free(&enc);                                                                                                                    \
    }
RECOVERY_MESSAGES(X)
X(link_reports)
#undef X

static void text_try(const char *text)
{
    struct recovery_file file;
    struct authority_bundle bundle;
    struct error errors[3] = { ERROR_INIT, ERROR_INIT, ERROR_INIT };
    if (recovery_file_parse(text, "file", &file, &errors[0]) == ERRC_OK) {
        char printed[TEXT_FILE_BYTES_MAX];
        (void)recovery_file_print(&file, printed);
        const enum errc rc = recovery_file_parse(printed, "file", &file, &errors[0]);
        ASSERT(rc == ERRC_OK);
    }
    const enum errc unwrapped = recovery_file_unwrap(text, "a key that wrapped nothing", &file, &errors[1]);
    ASSERT(unwrapped != ERRC_OK);
    if (authority_bundle_parse(text, &bundle, &errors[2]) == ERRC_OK) {
        ASSERT(bundle.newest - bundle.issuer <= 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
#define X(message) message##_try(slice_of(data, len));
    RECOVERY_MESSAGES(X)
    X(link_reports)
#undef X
    char *text = mem_strndup(len > 0 ? (const char *)data : "", len);
    text_try(text);
    mem_free(text);
    return 0;
}
