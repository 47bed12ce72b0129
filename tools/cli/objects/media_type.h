/* media_type - the Content-Type for a file name, so that a browser displays a shared link. */
#ifndef TOOLS_CLI_OBJECTS_MEDIA_TYPE_H
#define TOOLS_CLI_OBJECTS_MEDIA_TYPE_H

const char *media_type_of(const char *name);

#endif
