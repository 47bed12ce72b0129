/* console_files - serves the page and its assets, with the content security policy. Thread: the request's loop. */
#ifndef SERVER_CONSOLE_CONSOLE_FILES_H
#define SERVER_CONSOLE_CONSOLE_FILES_H

#include "common/http/http_request.h"

/* False: there is no such file, and nothing was sent. */
bool console_files_serve(struct http_request *http, struct slice path, const char *s3_url);

#endif
