/* Preloaded into servers: adds the bytes of every CRC32C to a 64-bit counter in the file $CAIRN_CRC_COUNTER. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

unsigned crc32_iscsi(unsigned char *bytes, int len, unsigned state);

static unsigned (*real_crc)(unsigned char *bytes, int len, unsigned state);
static _Atomic uint64_t *counted_bytes;

__attribute__((constructor)) static void counter_open(void)
{
    const char *path = getenv("CAIRN_CRC_COUNTER");
    const int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    counted_bytes = mmap(NULL, sizeof(*counted_bytes), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (counted_bytes == MAP_FAILED) {
        abort();
    }
    (void)close(fd);
    *(void **)&real_crc = dlsym(RTLD_NEXT, "crc32_iscsi");
}

unsigned crc32_iscsi(unsigned char *bytes, int len, unsigned state)
{
    (void)atomic_fetch_add(counted_bytes, (uint64_t)len);
    return real_crc(bytes, len, state);
}
