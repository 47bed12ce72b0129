/*
 * process_metrics - what the kernel knows of this process, under the names that Prometheus' own clients use.
 *
 * What cannot be read (no /proc) is left out. Thread: any. Cost: a walk over the open files.
 */
#ifndef SERVER_METRICS_PROCESS_METRICS_H
#define SERVER_METRICS_PROCESS_METRICS_H

#include "common/base/codec.h"

void process_metrics_write(struct enc *out);
uint64_t process_uptime_s(void);

#endif
