/* Fuzz target: a server's responses to a multipart upload of `cairn bench`. No upload ID can break out of the next request's query. */
#include "tools/bench/bench_upload.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bench_options options = { .object_bytes = BENCH_PART_BYTES_MIN + 1, .part_bytes = BENCH_PART_BYTES_MIN };
    struct bench_request request = { .op = BENCH_PUT, .step = BENCH_STEP_CREATE };
    struct bench_upload upload = { .parts = NULL };
    struct bench_response response;
    size_t used = 0;
    for (struct slice rest = slice_of(data, size); rest.len > 0; rest = slice_skip(rest, used)) {
        bench_response_init(&response, &request, NULL);
        if (bench_response_feed(&response, rest, &used) != ERRC_OK || response.state != RESPONSE_DONE ||
            bench_upload_advance(&upload, &options, &response, &request) != BENCH_UPLOAD_CONTINUES) {
            break;
        }
        if (strpbrk(request.upload_id, " &#\r\n") != NULL) {
            abort();
        }
    }
    bench_upload_done(&upload);
    return 0;
}
