/* The end of a process just before one of the system calls with which it changes a folder: loaded with LD_PRELOAD, it
 * counts the calls that make, name, cut, remove or write files and folders, and raises SIGKILL instead of the one that was
 * asked for.
 *
 *     WARREN_KILL_IN    the folder
 *     WARREN_KILL_AT    before which change of it, from 1
 *
 * Zeros written ahead of need are left out: there are many, and all are the same. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static atomic_long left;
static const char *folder;

__attribute__((constructor)) static void begin(void) {
    const char *at = getenv("WARREN_KILL_AT");
    folder = getenv("WARREN_KILL_IN");
    left = at ? atol(at) : 0;
}

static void change(const char *path) {
    if (folder && strncmp(path, folder, strlen(folder)) == 0 && --left == 0) raise(SIGKILL);
}

static void change_file(int descriptor) {
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t count = readlink(link, path, sizeof path - 1);
    if (count < 0) return;
    path[count] = 0;
    if (!strstr(path, "/prepared")) change(path);
}

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

int mkdir(const char *path, mode_t mode) {
    struct stat status;
    if (stat(path, &status) < 0) change(path);
    return REAL(mkdir)(path, mode);
}

int rename(const char *from, const char *to) {
    change(to);
    return REAL(rename)(from, to);
}

int unlink(const char *path) {
    change(path);
    return REAL(unlink)(path);
}

static void opened(const char *path, int flags) {
    if (flags & (O_TRUNC | O_CREAT) && (flags & O_TRUNC || access(path, F_OK) < 0)) change(path);
}

int open64(const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    mode_t mode = flags & O_CREAT ? va_arg(list, mode_t) : 0;
    va_end(list);
    opened(path, flags);
    return REAL(open64)(path, flags, mode);
}

int open(const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    mode_t mode = flags & O_CREAT ? va_arg(list, mode_t) : 0;
    va_end(list);
    opened(path, flags);
    return REAL(open)(path, flags, mode);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
    change_file(descriptor);
    return REAL(pwrite64)(descriptor, bytes, count, offset);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    change_file(descriptor);
    return REAL(pwrite)(descriptor, bytes, count, offset);
}

int ftruncate64(int descriptor, off64_t size) {
    change_file(descriptor);
    return REAL(ftruncate64)(descriptor, size);
}

int ftruncate(int descriptor, off_t size) {
    change_file(descriptor);
    return REAL(ftruncate)(descriptor, size);
}
