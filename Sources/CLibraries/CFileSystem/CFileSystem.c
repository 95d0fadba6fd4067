#define _GNU_SOURCE
#include "CFileSystem.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

// Unlike a read with RWF_NOWAIT, this does not start to read a page. The first pages stand for the rest.
int apus_is_cached(int descriptor, int64_t offset, size_t count) {
    unsigned char states[256];
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), page_count = (count + page_bytes - 1) / page_bytes, cached_count = 0;
    if (page_count > sizeof states) page_count = sizeof states;
    void *pages = mmap(NULL, page_count * page_bytes, PROT_READ, MAP_SHARED, descriptor, offset - offset % (int64_t)page_bytes);
    if (pages == MAP_FAILED) return 1;
    int result = mincore(pages, page_count * page_bytes, states);
    munmap(pages, page_count * page_bytes);
    if (result != 0) return 1;
    for (size_t page = 0; page < page_count; page++) cached_count += states[page] & 1;
    return 2 * cached_count > page_count;
}

void apus_bypass_cache(int descriptor) {
    fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_DIRECT);
}

void apus_name_closing_thread(void) {
    prctl(PR_SET_NAME, "file-closer");
}

// Other threads use the descriptor, so its flags must not change. The file may have been renamed.
static int open_direct(int descriptor, int mode) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    return open(path, mode | O_DIRECT | O_CLOEXEC);
}

size_t apus_write_direct(int descriptor, const struct iovec *pieces, int count, int64_t offset) {
    int direct = open_direct(descriptor, O_WRONLY);
    if (direct < 0) return 0;
    ssize_t result = pwritev(direct, pieces, count, offset);
    close(direct);
    return result < 0 ? 0 : (size_t)result;
}

size_t apus_read_direct(int descriptor, const struct iovec *pieces, int count, int64_t offset) {
    int direct = open_direct(descriptor, O_RDONLY);
    if (direct < 0) return 0;
    ssize_t result = preadv(direct, pieces, count, offset);
    close(direct);
    return result < 0 ? 0 : (size_t)result;
}

// This copies nothing. POSIX_FADV_WILLNEED allocates each page alone, which takes six times the processor time.
void apus_load(int descriptor, int64_t offset, int64_t count) {
    int sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (sink < 0) return;
    off_t position = offset;
    while (position < offset + count) {
        if (sendfile(sink, descriptor, &position, (size_t)(offset + count - position)) <= 0) break;
    }
    close(sink);
}

int apus_set_modified(int descriptor, int64_t milliseconds) {
    struct timespec time = {.tv_sec = milliseconds / 1000, .tv_nsec = milliseconds % 1000 * 1000000};
    struct timespec times[2] = {time, time};
    return futimens(descriptor, times) == 0 ? 0 : -errno;
}

// On overlayfs, sync_file_range succeeds without writing anything. A mapping reaches the file below.
static int write_out_mapped(int descriptor, int64_t offset, int64_t count) {
    int64_t start = offset - offset % sysconf(_SC_PAGESIZE);
    size_t length = (size_t)(offset + count - start);
    void *pages = mmap(NULL, length, PROT_READ, MAP_SHARED, descriptor, start);
    if (pages == MAP_FAILED) return fdatasync(descriptor) == 0 ? 0 : -errno;
    int result = msync(pages, length, MS_SYNC) == 0 ? 0 : -errno;
    munmap(pages, length);
    return result;
}

int apus_write_out(int descriptor, int64_t offset, int64_t count) {
    struct statfs system;
    if (fstatfs(descriptor, &system) == 0 && system.f_type == OVERLAYFS_SUPER_MAGIC) {
        return write_out_mapped(descriptor, offset, count);
    }
    // Small steps keep the disk's queue short. The file system waits in that queue with locks that appends need.
    const int64_t step = 2 << 20;
    unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    for (int64_t end = offset + count; offset < end;) {
        int64_t next = offset - offset % step + step;
        if (sync_file_range(descriptor, offset, (next < end ? next : end) - offset, flags) == 0) {
            offset = next;
        } else if (errno != EINTR) {
            return errno == EINVAL || errno == ENOSYS || errno == ESPIPE ? 0 : -errno;
        }
    }
    return 0;
}

void apus_begin_write_out(int descriptor, int64_t offset, int64_t count) {
    sync_file_range(descriptor, offset, count, SYNC_FILE_RANGE_WRITE);
}
