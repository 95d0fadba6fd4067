// The intercepted functions of the C library, under all their names.
#define _GNU_SOURCE
#include "FaultDisk.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

// off_t has 64 bits here, so `pwrite` and `pwrite64` are the same function.
_Static_assert(sizeof(off_t) == 8, "a 32-bit off_t needs wrappers of its own");

// The next function with this name, which is that of the C library. Looked up at the first call.
#define NEXT(name)                                                                                                     \
    ({                                                                                                                 \
        static __typeof__(&name) _Atomic next;                                                                         \
        __typeof__(&name) found = next;                                                                                \
        if (found == NULL) next = found = (__typeof__(&name))dlsym(RTLD_NEXT, #name);                                  \
        found;                                                                                                         \
    })

#define ALIAS(original, name) extern __typeof__(original) name __attribute__((alias(#original)))

/// Whether a full disk accepts bytes up to `end`: existing data can be overwritten.
static bool has_room(int descriptor, off_t end) {
    int before = errno;
    struct stat status;
    bool has_room = fstat(descriptor, &status) == 0 && end <= status.st_size;
    errno = before;
    return has_room;
}

static off_t position(int descriptor) {
    int before = errno;
    int flags = fcntl(descriptor, F_GETFL);
    off_t position = flags >= 0 && flags & O_APPEND ? -1 : lseek(descriptor, 0, SEEK_CUR);
    if (position < 0) {
        struct stat status;
        position = fstat(descriptor, &status) == 0 ? status.st_size : 0;
    }
    errno = before;
    return position;
}

/// Delays a write, and returns whether it fails because the disk is full. A negative `offset` means the current
/// position.
static bool refuses_write(int descriptor, off_t offset, size_t count) {
    fault_disk_delay(descriptor);
    struct fault_disk_faults faults;
    if (!fault_disk_active(&faults) || (faults.slow_write == 0 && !faults.full)) return false;
    if (!fault_disk_covers(descriptor)) return false;
    fault_disk_wait(faults.slow_write);
    if (!faults.full) return false;
    return !has_room(descriptor, (offset < 0 ? position(descriptor) : offset) + (off_t)count);
}

/// Delays a flush, and returns its errno; 0 for none.
static int synchronization_error(int descriptor) {
    fault_disk_delay(descriptor);
    struct fault_disk_faults faults;
    if (!fault_disk_active(&faults) || (faults.slow_fsync == 0 && faults.fail_fsync == 0)) return 0;
    if (!fault_disk_covers(descriptor)) return 0;
    fault_disk_wait(faults.slow_fsync);
    return (int)faults.fail_fsync;
}

static size_t total(const struct iovec *pieces, int count) {
    size_t total = 0;
    for (int index = 0; index < count; index++) total += pieces[index].iov_len;
    return total;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
    if (refuses_write(descriptor, -1, count)) return errno = ENOSPC, -1;
    return NEXT(write)(descriptor, bytes, count);
}

ssize_t writev(int descriptor, const struct iovec *pieces, int count) {
    if (refuses_write(descriptor, -1, total(pieces, count))) return errno = ENOSPC, -1;
    return NEXT(writev)(descriptor, pieces, count);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    if (refuses_write(descriptor, offset, count)) return errno = ENOSPC, -1;
    return NEXT(pwrite)(descriptor, bytes, count, offset);
}

ALIAS(pwrite, pwrite64);

ssize_t pwritev(int descriptor, const struct iovec *pieces, int count, off_t offset) {
    if (refuses_write(descriptor, offset, total(pieces, count))) return errno = ENOSPC, -1;
    return NEXT(pwritev)(descriptor, pieces, count, offset);
}

ALIAS(pwritev, pwritev64);

int fsync(int descriptor) {
    int error = synchronization_error(descriptor);
    if (error != 0) return errno = error, -1;
    return fault_disk_flush(descriptor, NEXT(fsync));
}

int fdatasync(int descriptor) {
    int error = synchronization_error(descriptor);
    if (error != 0) return errno = error, -1;
    return fault_disk_flush(descriptor, NEXT(fdatasync));
}

int ftruncate(int descriptor, off_t size) {
    if (refuses_write(descriptor, 0, (size_t)size)) return errno = ENOSPC, -1;
    return NEXT(ftruncate)(descriptor, size);
}

ALIAS(ftruncate, ftruncate64);

int posix_fallocate(int descriptor, off_t offset, off_t count) {
    if (refuses_write(descriptor, offset, (size_t)count)) return ENOSPC;
    return NEXT(posix_fallocate)(descriptor, offset, count);
}

ALIAS(posix_fallocate, posix_fallocate64);

int fallocate(int descriptor, int mode, off_t offset, off_t count) {
    if (refuses_write(descriptor, offset, (size_t)count)) return errno = ENOSPC, -1;
    return NEXT(fallocate)(descriptor, mode, offset, count);
}

ALIAS(fallocate, fallocate64);

/// Whether a full disk rejects the creation of a file.
static bool refuses_creation(int folder, const char *path) {
    struct fault_disk_faults faults;
    if (!fault_disk_active(&faults) || !faults.full || path == NULL) return false;
    int before = errno;
    bool is_there = faccessat(folder, path, F_OK, 0) == 0;
    errno = before;
    return !is_there && fault_disk_covers_path(folder, path);
}

// The mode is passed only if the file may be created.
#define READ_MODE(flags, mode)                                                                                         \
    do {                                                                                                               \
        if ((flags) & (O_CREAT | __O_TMPFILE)) {                                                                       \
            va_list arguments;                                                                                         \
            va_start(arguments, flags);                                                                                \
            (mode) = va_arg(arguments, mode_t);                                                                        \
            va_end(arguments);                                                                                         \
        }                                                                                                              \
    } while (0)

int open(const char *path, int flags, ...) {
    mode_t mode = 0;
    READ_MODE(flags, mode);
    fault_disk_delay_path(AT_FDCWD, path);
    if (flags & O_CREAT && refuses_creation(AT_FDCWD, path)) return errno = ENOSPC, -1;
    if (!(flags & O_DIRECTORY)) fault_disk_wait(fault_disk_store_delay(path));
    return NEXT(open)(path, flags, mode);
}

ALIAS(open, open64);

int openat(int folder, const char *path, int flags, ...) {
    mode_t mode = 0;
    READ_MODE(flags, mode);
    fault_disk_delay_path(folder, path);
    if (flags & O_CREAT && refuses_creation(folder, path)) return errno = ENOSPC, -1;
    return NEXT(openat)(folder, path, flags, mode);
}

ALIAS(openat, openat64);

// A listing of the store scans a directory twice.
DIR *opendir(const char *path) {
    fault_disk_delay_path(AT_FDCWD, path);
    fault_disk_wait(fault_disk_store_delay(path) / 2);
    return NEXT(opendir)(path);
}

int mkdir(const char *path, mode_t mode) {
    fault_disk_delay_path(AT_FDCWD, path);
    if (refuses_creation(AT_FDCWD, path)) return errno = ENOSPC, -1;
    return NEXT(mkdir)(path, mode);
}

// Only `slow-all` and `hang-all` affect the remaining functions, by their parameter `file` or `path`.
#define ON_FILE(type, name, parameters, ...) \
    type name parameters { return fault_disk_delay(file), NEXT(name)(__VA_ARGS__); }
#define ON_PATH(name, parameters, ...) \
    int name parameters { return fault_disk_delay_path(AT_FDCWD, path), NEXT(name)(__VA_ARGS__); }

ON_FILE(ssize_t, read, (int file, void *bytes, size_t count), file, bytes, count)
ON_FILE(ssize_t, pread, (int file, void *bytes, size_t count, off_t offset), file, bytes, count, offset)
ON_FILE(ssize_t, preadv2, (int file, const struct iovec *pieces, int count, off_t offset, int flags),
        file, pieces, count, offset, flags)
ON_FILE(ssize_t, sendfile, (int socket, int file, off_t *offset, size_t count), socket, file, offset, count)
ON_FILE(ssize_t, readahead, (int file, off_t offset, size_t count), file, offset, count)
ON_FILE(int, posix_fadvise, (int file, off_t offset, off_t count, int advice), file, offset, count, advice)
ON_FILE(int, sync_file_range, (int file, off_t offset, off_t count, unsigned flags), file, offset, count, flags)
ON_FILE(int, fstat, (int file, struct stat *status), file, status)
ON_FILE(int, futimens, (int file, const struct timespec times[2]), file, times)
ON_FILE(int, close, (int file), file)
ON_PATH(stat, (const char *path, struct stat *status), path, status)
ON_PATH(lstat, (const char *path, struct stat *status), path, status)
ON_PATH(statvfs, (const char *path, struct statvfs *status), path, status)
ON_PATH(rename, (const char *path, const char *target), path, target)
ON_PATH(unlink, (const char *path), path)
ON_PATH(rmdir, (const char *path), path)

ALIAS(pread, pread64);
ALIAS(sendfile, sendfile64);
