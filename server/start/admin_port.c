#include "server/start/admin_port.h"

#include "common/io/log.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

/* The number is needed in advance, since a supervisor prints it and passes it on. 0: none was found. */
static uint16_t free_port_find(void)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    socklen_t len = sizeof(address);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return 0;
    }
    const bool is_found = bind(fd, (struct sockaddr *)&address, len) == 0 && getsockname(fd, (struct sockaddr *)&address, &len) == 0;
    (void)close(fd);
    return is_found ? ntohs(address.sin_port) : 0;
}

void admin_port_settle(struct server_options *options)
{
    struct error why = ERROR_INIT;
    if (!options->minio.chose_admin_port || server_address_probe(&options->admin_listen, &why) == ERRC_OK) {
        return;
    }
    options->admin_listen.port = free_port_find();
    LOG_WARN(log_event("admin_port_moved"), log_u64("port", options->admin_listen.port), log_error_of(&why),
             log_text("note", "choose a fixed admin port with --admin-listen"));
}
