// A library for LD_PRELOAD with which half of the used space of each file system seems free. See roomy_disk.py.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <sys/statvfs.h>

int statvfs(const char *path, struct statvfs *status) {
    int (*real)(const char *, struct statvfs *) = dlsym(RTLD_NEXT, "statvfs");
    if (real(path, status) != 0) return -1;
    status->f_bavail += (status->f_blocks - status->f_bavail) / 2;
    return 0;
}
