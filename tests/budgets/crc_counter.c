/* Linked into a test build of the program: adds the bytes of every CRC32C to a 64-bit counter in the file $CAIRN_CRC_COUNTER. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* The linker's --wrap option gives these symbol names their meaning. */
uint32_t real_update(uint32_t crc, const void *data, size_t len) __asm__("__real_crc32c_update");
uint32_t counted_update(uint32_t crc, const void *data, size_t len) __asm__("__wrap_crc32c_update");
uint32_t counted_crc(const void *data, size_t len) __asm__("__wrap_crc32c");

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
}

uint32_t counted_update(uint32_t crc, const void *data, size_t len)
{
    (void)atomic_fetch_add(counted_bytes, len);
    return real_update(crc, data, len);
}

uint32_t counted_crc(const void *data, size_t len)
{
    return counted_update(0, data, len);
}
