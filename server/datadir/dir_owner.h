/* dir_owner - says whose folder it is, where a start was refused for want of permission. Any thread. */
#ifndef SERVER_DATADIR_DIR_OWNER_H
#define SERVER_DATADIR_DIR_OWNER_H

#include <stdio.h>

/* Goes on with the line that names the refusal: of the first DIR that is another user's, or lies in a folder that is, the owner and the
 * two ways out. Nothing where none is. */
void dir_owner_print(const char *const *dirs, unsigned count, FILE *out);

#endif
