/* core_files - a dump of this process would hold its keys and what users store. Thread: main, before there are others. */
#ifndef SERVER_DATADIR_CORE_FILES_H
#define SERVER_DATADIR_CORE_FILES_H

/* Unless CAIRN_CORE_DUMPS is "on". By the soft limit, so that debuggers, strace and /proc work as ever, and prlimit can allow one later. */
void core_files_forbid(void);

#endif
