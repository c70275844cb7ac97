// Loaded into a broker before its libraries (LD_PRELOAD), this counts the
// bytes that are allocated and not freed. The file that TROUPE_TEST_HEAP names
// holds a `struct counts`, which the test reads while the broker runs.
// RocksDB's own allocations are counted apart, because its caches and
// memtables grow and shrink on their own schedule.

#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
void* __libc_malloc(size_t size);
void* __libc_memalign(size_t alignment, size_t size);
void __libc_free(void* block);
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

struct counts {
  _Atomic int64_t own;     ///< all but RocksDB's
  _Atomic int64_t peak;    ///< of `own`; the test lowers it before a call
  _Atomic int64_t rocksdb; ///< allocated by librocksdb.so
};

/// Stands directly before the bytes that the caller gets.
struct header {
  uint64_t size;
  uint32_t offset; ///< from the start of the C library's block
  uint32_t is_rocksdb;
};

static struct counts at_startup;
static struct counts* counts = &at_startup;
static uintptr_t rocksdb_begin;
static uintptr_t rocksdb_end;

static int find_rocksdb(struct dl_phdr_info* library, size_t size, void* data) {
  (void)size;
  (void)data;
  if (strstr(library->dlpi_name, "librocksdb") == NULL)
    return 0;
  for (int i = 0; i < library->dlpi_phnum; ++i) {
    const ElfW(Phdr)* segment = &library->dlpi_phdr[i];
    if (segment->p_type == PT_LOAD && (segment->p_flags & PF_X) != 0) {
      rocksdb_begin = library->dlpi_addr + segment->p_vaddr;
      rocksdb_end = rocksdb_begin + segment->p_memsz;
    }
  }
  return 1;
}

__attribute__((constructor)) static void share_counts(void) {
  dl_iterate_phdr(find_rocksdb, NULL);
  const char* name = getenv("TROUPE_TEST_HEAP");
  const int file = name == NULL ? -1 : open(name, O_RDWR | O_CLOEXEC);
  if (file < 0)
    return;
  struct counts* shared =
    mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  if (shared == MAP_FAILED)
    abort();
  shared->own = shared->peak = at_startup.own;
  shared->rocksdb = at_startup.rocksdb;
  counts = shared;
  unsetenv("TROUPE_TEST_HEAP"); // The broker's child processes do not count.
}

static void count(bool is_rocksdb, int64_t bytes) {
  if (is_rocksdb) {
    counts->rocksdb += bytes;
    return;
  }
  const int64_t own = atomic_fetch_add(&counts->own, bytes) + bytes;
  int64_t peak = counts->peak;
  while (own > peak && !atomic_compare_exchange_weak(&counts->peak, &peak, own))
    ;
}

static struct header* header_of(void* bytes) {
  return (struct header*)bytes - 1;
}

static void* allocate(size_t alignment, size_t size, const void* caller) {
  const bool is_aligned = alignment > sizeof(struct header);
  const size_t offset = is_aligned ? alignment : sizeof(struct header);
  if (size > PTRDIFF_MAX) {
    errno = ENOMEM;
    return NULL;
  }
  char* block = is_aligned ? __libc_memalign(alignment, offset + size)
                           : __libc_malloc(offset + size);
  if (block == NULL)
    return NULL;
  const bool is_rocksdb =
    (uintptr_t)caller >= rocksdb_begin && (uintptr_t)caller < rocksdb_end;
  *header_of(block + offset) =
    (struct header){size, (uint32_t)offset, is_rocksdb};
  count(is_rocksdb, (int64_t)size);
  return block + offset;
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
void free(void* bytes) {
  if (bytes == NULL)
    return;
  const struct header* header = header_of(bytes);
  count(header->is_rocksdb, -(int64_t)header->size);
  __libc_free((char*)bytes - header->offset);
}

void* malloc(size_t size) {
  return allocate(0, size, __builtin_return_address(0));
}

void* calloc(size_t number, size_t size) {
  size_t total = 0;
  if (__builtin_mul_overflow(number, size, &total))
    total = SIZE_MAX;
  void* bytes = allocate(0, total, __builtin_return_address(0));
  // NOLINTNEXTLINE(clang-analyzer-security.*): glibc lacks Annex K
  return bytes == NULL ? NULL : memset(bytes, 0, total);
}

void* realloc(void* old, size_t size) {
  void* bytes = allocate(0, size, __builtin_return_address(0));
  if (bytes != NULL && old != NULL) {
    const size_t old_size = header_of(old)->size;
    // NOLINTNEXTLINE(clang-analyzer-security.*): glibc lacks Annex K
    memcpy(bytes, old, old_size < size ? old_size : size);
    free(old);
  }
  return bytes;
}

void* memalign(size_t alignment, size_t size) {
  return allocate(alignment, size, __builtin_return_address(0));
}

void* aligned_alloc(size_t alignment, size_t size) {
  return allocate(alignment, size, __builtin_return_address(0));
}

int posix_memalign(void** bytes, size_t alignment, size_t size) {
  *bytes = allocate(alignment, size, __builtin_return_address(0));
  return *bytes == NULL ? ENOMEM : 0;
}

size_t malloc_usable_size(void* bytes) {
  return bytes == NULL ? 0 : header_of(bytes)->size;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

// The operators of libstdc++ call malloc, which would hide their callers.
void* operator_new(size_t size) __asm__("_Znwm");
void* operator_new_array(size_t size) __asm__("_Znam");

static void* allocate_or_abort(size_t size, const void* caller) {
  void* bytes = allocate(0, size, caller);
  if (bytes == NULL)
    abort();
  return bytes;
}

void* operator_new(size_t size) {
  return allocate_or_abort(size, __builtin_return_address(0));
}

void* operator_new_array(size_t size) {
  return allocate_or_abort(size, __builtin_return_address(0));
}
