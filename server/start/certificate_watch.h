/* certificate_watch - reloads the HTTPS certificate when its files change, and has its expiry published. Thread: main. */
#ifndef SERVER_START_CERTIFICATE_WATCH_H
#define SERVER_START_CERTIFICATE_WATCH_H

#include "server/server.h"

#define CERTIFICATE_LOOK_S 1

struct certificate_stamp {
    struct file_stamp {
        uint64_t inode, bytes, changed_ns;
    } certificate, key;
};

/* It must outlive server_stop(), which waits for its task. */
struct certificate_watch {
    struct certificate_stamp loaded, seen;
    struct server *server;
    struct task publish;
    uint64_t publish_due_ns;
    atomic_bool is_publishing, is_published;
};

/* Call it before the files are first read. */
void certificate_watch_init(struct certificate_watch *watch, const struct server_options *options);
/* `is_forced` reloads the files whether or not they have changed. False: no further look is needed, unless it is forced. */
bool certificate_watch_look(struct certificate_watch *watch, struct server *server, bool is_forced);

#endif
