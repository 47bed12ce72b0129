#include "server/datadir/medium_detect.h"

#include "common/base/mem.h"
#include "common/io/dir_pool.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define LAYERS_MAX      8
#define ATTRIBUTE_BYTES 128
#define VPD_HEADER_BYTES 4

/* Parts of the vendor or model of devices that hide the real ones. */
static const char *const opaque_names[] = {
    "virtual", "qemu",    "vbox",    "vmware", "bhyve", "msft", "google", "nvme_card-pd", "elastic block",
    "volume",  "nutanix", "lio-org", "iscsi",  "raid",  "perc", "avago",  "lsi",          "broadcom",
};

/* False if the attribute is missing, or has nothing from the offset on. */
static bool attribute_read_from(int device, const char *name, off_t offset, char text[ATTRIBUTE_BYTES])
{
    const int fd = openat(device, name, O_RDONLY | O_CLOEXEC);
    text[0] = '\0';
    if (fd < 0) {
        return false;
    }
    const ssize_t len = pread(fd, text, ATTRIBUTE_BYTES - 1, offset);
    (void)close(fd);
    text[len > 0 ? len : 0] = '\0';
    return len > 0;
}

static bool attribute_read(int device, const char *name, char text[ATTRIBUTE_BYTES])
{
    return attribute_read_from(device, name, 0, text);
}

/* virtio, Xen, loop and network block devices have no model. */
static bool is_physical(int device)
{
    char vendor[ATTRIBUTE_BYTES], model[ATTRIBUTE_BYTES];
    if (!attribute_read(device, "device/model", model)) {
        return false;
    }
    (void)attribute_read(device, "device/vendor", vendor);
    for (size_t i = 0; i < sizeof(opaque_names) / sizeof(opaque_names[0]); i++) {
        if (strcasestr(vendor, opaque_names[i]) != NULL || strcasestr(model, opaque_names[i]) != NULL) {
            return false;
        }
    }
    return true;
}

static uint8_t leaf_medium(int device)
{
    char text[ATTRIBUTE_BYTES];
    if (!is_physical(device) || !attribute_read(device, "queue/rotational", text)) {
        return MEDIUM_ANY;
    }
    if (text[0] == '1') {
        return MEDIUM_HDD;
    }
    return attribute_read(device, "nsid", text) ? MEDIUM_NVME : MEDIUM_SSD;
}

static uint8_t device_medium(int parent, const char *name, unsigned layer);

/* Media are numbered from unknown over slow to fast. */
static uint8_t slowest_medium(int device, unsigned layer)
{
    const int fd = openat(device, "slaves", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return leaf_medium(device);
    }
    DIR *members = fdopendir(fd);
    if (members == NULL) {
        (void)close(fd);
        return MEDIUM_ANY;
    }
    uint8_t slowest = MEDIUM_COUNT;
    for (const struct dirent *entry = readdir(members); entry != NULL; entry = readdir(members)) {
        if (entry->d_name[0] != '.') {
            const uint8_t medium = device_medium(fd, entry->d_name, layer + 1);
            slowest = medium < slowest ? medium : slowest;
        }
    }
    (void)closedir(members);
    return slowest < MEDIUM_COUNT ? slowest : leaf_medium(device);
}

static uint8_t device_medium(int parent, const char *name, unsigned layer)
{
    char text[ATTRIBUTE_BYTES];
    const int device = layer < LAYERS_MAX ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (device < 0) {
        return MEDIUM_ANY;
    }
    const uint8_t medium =
        attribute_read(device, "partition", text) ? device_medium(device, "..", layer + 1) : slowest_medium(device, layer);
    (void)close(device);
    return medium;
}

uint8_t medium_detect(const char *sysfs, uint64_t device)
{
    char *path = mem_format("%s/dev/block/%u:%u", sysfs, major(device), minor(device));
    const uint8_t medium = device_medium(AT_FDCWD, path, 0);
    mem_free(path);
    return medium;
}

/* ---- the device ---- */

/* Drives pad their serial numbers with spaces, and nothing else about the bytes is certain. */
static void printable_copy(char *target, size_t size, const char *text)
{
    size_t len = 0;
    for (text += strspn(text, " "); *text >= ' ' && *text <= '~' && len + 1 < size; text++) {
        target[len++] = *text;
    }
    while (len > 0 && target[len - 1] == ' ') {
        len--;
    }
    target[len] = '\0';
}

/* NVMe, virtio, and SCSI with SATA and USB. The kernel keeps a copy of the SCSI page, so reading it wakes no disk. */
static void serial_read(const char *path, struct block_device *ret)
{
    char text[ATTRIBUTE_BYTES];
    const int device = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (device < 0) {
        return;
    }
    if (attribute_read(device, "device/serial", text) || attribute_read(device, "serial", text) ||
        attribute_read_from(device, "device/vpd_pg80", VPD_HEADER_BYTES, text)) {
        printable_copy(ret->serial, sizeof(ret->serial), text);
    }
    (void)close(device);
}

struct block_device medium_detect_device(const char *sysfs, uint64_t device)
{
    struct block_device found = { .name = "" };
    char *path = dir_pool_disk_folder(sysfs, device);
    if (path != NULL) {
        printable_copy(found.name, sizeof(found.name), strrchr(path, '/') + 1);
        serial_read(path, &found);
    }
    mem_free(path);
    return found;
}
