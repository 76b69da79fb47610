// The settings of glibc's allocator, which Swift's module of the C library leaves out. With any other allocator, these
// functions do nothing.
#pragma once
#include <stdlib.h>

#ifdef __GLIBC__
#include <malloc.h>

static inline void warren_limit_arenas(int arenas) { mallopt(M_ARENA_MAX, arenas); }
static inline void warren_trim_above(int bytes) { mallopt(M_TRIM_THRESHOLD, bytes); }
static inline void warren_map_above(int bytes) { mallopt(M_MMAP_THRESHOLD, bytes); }
#else
static inline void warren_limit_arenas(int arenas) { (void)arenas; }
static inline void warren_trim_above(int bytes) { (void)bytes; }
static inline void warren_map_above(int bytes) { (void)bytes; }
#endif
