/* machine_list - the machines that --cluster or MinIO's URLs name, and the ports that follow from a machine's S3 port. Pure. */
#ifndef SERVER_CONFIG_MACHINE_LIST_H
#define SERVER_CONFIG_MACHINE_LIST_H

#include "common/messages/cluster_messages.h"
#include "server/config/server_options.h"

#define MACHINES_MAX 64

/* Consecutive ports. Other machines must reach the first three. */
enum machine_port { MACHINE_PORT_SUPERVISOR, MACHINE_PORT_VOTER, MACHINE_PORT_STORAGE, MACHINE_PORT_VOTER_ADMIN };

struct listed_machine {
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    struct server_address s3;
    char *dirs[SERVER_ALL_DIRS_MAX]; /* only URLs give them */
    unsigned dir_count;
};

/* It begins zeroed, apart from default_port. */
struct machine_list {
    uint16_t default_port;
    bool has_https;
    unsigned count;
    struct listed_machine machines[MACHINES_MAX];
};

/* HOST[:PORT],... and http(s)://HOST[:PORT]/PATH. Each part may be a pattern (dir_pattern.h). Errors are INVALID. */
MUST_CHECK enum errc machine_list_add_names(struct machine_list *list, const char *names, struct error *e);
MUST_CHECK enum errc machine_list_add_url(struct machine_list *list, const char *url, struct error *e);
/* Names the machines and sorts them, so that the order on the command line does not matter. */
MUST_CHECK enum errc machine_list_finish(struct machine_list *list, struct error *e);
/* The form in which machines compare their lists. The caller frees it. */
char *machine_list_text(const struct machine_list *list);
void machine_list_destroy(struct machine_list *list); /* of mem_alloc(); NULL is fine */

struct server_address machine_address(struct server_address s3, enum machine_port port);
bool machine_host_is_loopback(const char *host);

#endif
