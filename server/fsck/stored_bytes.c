#include "server/fsck/stored_bytes.h"

#include "gateway/data/object_reader.h"
#include "server/server.h"

struct extent_read {
    struct server *server;
    struct meta_data_extent whole;
    struct session_read pin;
    struct object_reader *reader;
    struct enc *bytes;
    struct waiter waiter;
};

static void read_end(struct extent_read *read, enum errc rc)
{
    object_reader_close(read->reader);
    session_read_end(read->server->session, &read->pin);
    waiter_wake(&read->waiter, rc);
}

static void read_pump(void *data)
{
    struct extent_read *read = data;
    for (;;) {
        struct slice bytes;
        struct buffer *buffer;
        enum errc rc = object_reader_next(read->reader, &bytes, &buffer);
        if (rc == ERRC_WOULD_BLOCK) {
            return; /* on_ready comes back here */
        }
        if (rc != ERRC_OK || bytes.len == 0) {
            read_end(read, rc);
            return;
        }
        enc_raw(read->bytes, bytes.data, bytes.len);
        buffer_unref(buffer);
    }
}

static void read_begin(void *data)
{
    struct extent_read *read = data;
    struct server *server = read->server;
    session_read_begin(server->session, &read->pin);
    const struct object_reader_params params = {
        .executor = server->completions,
        .length = read->whole.length,
        .session = read->pin.session,
        .index = read->pin.index,
        .extent_count = 1,
        .extents = &read->whole,
        .extents_until = read->whole.length,
        .on_ready = read_pump,
        .data = read,
    };
    read->reader = object_reader_open(&server->store, &params);
    read_pump(read);
}

enum errc stored_bytes_read(struct service_context *process, const struct meta_data_extent *reference, struct enc *ret_bytes)
{
    struct extent_read read = { .server = server_of(process), .whole = *reference, .bytes = ret_bytes };
    waiter_init(&read.waiter);
    wait_run(process->completions, read_begin, &read);
    return waiter_wait(&read.waiter);
}
