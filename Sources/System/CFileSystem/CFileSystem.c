#define _GNU_SOURCE
#include "CFileSystem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

ssize_t apus_read_resident(int descriptor, void *buffer, size_t count, int64_t offset) {
    struct iovec piece = {.iov_base = buffer, .iov_len = count};
    ssize_t result;
    do {
        result = preadv2(descriptor, &piece, 1, offset, RWF_NOWAIT);
    } while (result < 0 && errno == EINTR);
    return result < 0 ? -errno : result;
}

// Unlike a read with RWF_NOWAIT, this does not start to read the page.
static int is_cached(int descriptor, int64_t offset) {
    void *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, descriptor, offset - offset % sysconf(_SC_PAGESIZE));
    if (page == MAP_FAILED) return 1;
    unsigned char state = 1;
    mincore(page, 1, &state);
    munmap(page, 1);
    return state & 1;
}

size_t apus_read_direct(int descriptor, void *buffer, size_t count, int64_t offset) {
    if (count == 0 || (is_cached(descriptor, offset) && is_cached(descriptor, offset + (int64_t)count - 1))) return 0;
    // Other threads use the descriptor, so its flags must not change. The file may have been renamed.
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    int direct = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (direct < 0) return 0;
    ssize_t result = pread(direct, buffer, count, offset);
    close(direct);
    return result < 0 ? 0 : (size_t)result;
}

int apus_set_modified(int descriptor, int64_t milliseconds) {
    struct timespec time = {.tv_sec = milliseconds / 1000, .tv_nsec = milliseconds % 1000 * 1000000};
    struct timespec times[2] = {time, time};
    return futimens(descriptor, times) == 0 ? 0 : -errno;
}

int apus_write_out(int descriptor, int64_t offset, int64_t count) {
    unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    int result;
    do {
        result = sync_file_range(descriptor, offset, count, flags);
    } while (result < 0 && errno == EINTR);
    if (result == 0 || errno == EINVAL || errno == ENOSYS || errno == ESPIPE) return 0;
    return -errno;
}
