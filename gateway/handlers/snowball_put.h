/* snowball_put - a PutObject whose body is a tar archive of the objects to store (docs/reference/minio-extensions.md). */
#ifndef GATEWAY_HANDLERS_SNOWBALL_PUT_H
#define GATEWAY_HANDLERS_SNOWBALL_PUT_H

struct request;

void snowball_put(struct request *r);

#endif
