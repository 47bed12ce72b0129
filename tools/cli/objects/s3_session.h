/* s3_session - one thread's connection to the S3 port. It learns the region, and turns refusals into messages. */
#ifndef TOOLS_CLI_OBJECTS_S3_SESSION_H
#define TOOLS_CLI_OBJECTS_S3_SESSION_H

#include "features/remote/s3_link.h"
#include "gateway/s3/documents/s3_xml_tree.h"
#include "tools/cli/command/command_call.h"
#include "tools/cli/objects/object_url.h"

/* It must not move while it is open. */
struct s3_session {
    const struct connection *connection;
    struct s3_link_config config;
    struct s3_link *link;
    char region[CONNECTION_TEXT_BYTES];
};

void s3_session_open(struct s3_session *session, const struct connection *connection);
void s3_session_open_anonymous(struct s3_session *session, const struct connection *connection);
void s3_session_close(struct s3_session *session);

typedef enum errc (*s3_command_fn)(const struct command_call *call, struct s3_session *session, struct error *e);
/* Runs a command with a session, prints its error, and returns the exit status. */
int s3_session_command(const struct command_call *call, s3_command_fn command);

void s3_call_for(struct s3_call *request, const char *method, const struct object_url *url);
/* For a part of a bucket's configuration, such as "policy". */
void s3_call_for_setting(struct s3_call *request, const char *method, const char *bucket, const char *setting);
/* OK only for a success. NOT_FOUND, DENIED, CANCELED, IO; UNAVAILABLE if further requests would fail in the same way. */
MUST_CHECK enum errc s3_session_run(struct s3_session *session, struct s3_call *request, struct error *e);
/* The same, but an interrupt does not cancel it. */
MUST_CHECK enum errc s3_session_run_to_end(struct s3_session *session, struct s3_call *request, struct error *e);
/* The same for an answer in XML. The tree lives as long as the request. */
MUST_CHECK enum errc s3_session_run_xml(struct s3_session *session, struct s3_call *request, const char *root_name,
                                        struct s3_xml_node **ret_root, struct error *e);

#endif
