/*
 * medium_detect - the medium and the block device behind a file system, according to Linux's sysfs.
 *
 * It follows partitions, LVM, dm-crypt and md down to their devices, and takes the slowest. Virtual disks and RAID controllers say
 * whether they rotate without knowing it, so their medium stays unknown. Thread: any that may block. The disk itself is not touched.
 */
#ifndef SERVER_DATADIR_MEDIUM_DETECT_H
#define SERVER_DATADIR_MEDIUM_DETECT_H

#include "common/base/medium.h"

#define MEDIUM_SYSFS "/sys"

/* `device` is the st_dev of a file. Returns MEDIUM_ANY if the medium is not known. */
uint8_t medium_detect(const char *sysfs, uint64_t device);

/* Printable ASCII. Either is empty if it is not known. */
struct block_device {
    char name[64], serial[64];
};

/* The one disk behind any partitions and mappings, such as "sda". Where there are several, it is the device that joins them. */
struct block_device medium_detect_device(const char *sysfs, uint64_t device);

#endif
