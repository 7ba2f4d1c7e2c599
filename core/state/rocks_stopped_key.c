/* rocks_stopped_key.c -- calls Iterator::GetProperty("rocksdb.iterator.internal-key").
 *
 * RocksDB's C API lacks this function, and Tidelock builds without a C++ compiler. The mangled name
 * fixes the signature and the layout of std::string. The call is made only if RocksDB has that
 * symbol, and the iterator is of its class. */
#include "core/state/rocks_inside.h"

struct cxx_string {
    char *ptr; /* points to `local` while the string is short */
    size_t len;
    char local[16]; /* or the capacity */
};

/* At least as large as rocksdb::Status, so that it is returned through memory too. */
struct cxx_status {
    uint8_t code;
    uint8_t rest[63];
};

extern struct cxx_status
get_property(void *self, struct cxx_string *name, struct cxx_string *value) __asm__(
    "_ZN7rocksdb18ArenaWrappedDBIter11GetPropertyENSt7__cxx1112basic_stringIcSt11char_"
    "traitsIcESaIcEEEPS6_") __attribute__((weak));
extern void *const iterator_vtable[] __asm__("_ZTVN7rocksdb18ArenaWrappedDBIterE")
    __attribute__((weak));
/* Weak too, because a program may get the C++ library only through RocksDB. */
extern void cxx_delete(void *memory) __asm__("_ZdlPv") __attribute__((weak));
extern void *cxx_new(size_t size) __asm__("_Znwm") __attribute__((weak));

static void cxx_string_fini(struct cxx_string *s)
{
    if (s->ptr != s->local) cxx_delete(s->ptr);
}

bool rocks_stopped_key(rocksdb_iterator_t *iterator, struct buf *key)
{
    enum { VTABLE_HEAD = 2 }; /* entries before the first function */
    static const char property[] = "rocksdb.iterator.internal-key";
    void *const **self = *(void *const ***) iterator;

    if (get_property == NULL || iterator_vtable == NULL || cxx_new == NULL ||
        cxx_delete == NULL || *self != iterator_vtable + VTABLE_HEAD)
        return false;
    struct cxx_string name = { .ptr = cxx_new(sizeof property),
                               .len = sizeof property - 1 };
    struct cxx_string value = { .ptr = value.local };

    memcpy(name.ptr, property, sizeof property);
    memcpy(name.local, &name.len, sizeof name.len);
    const bool is_known = get_property(self, &name, &value).code == 0;

    buf_clear(key);
    if (is_known) buf_put(key, value.ptr, value.len);
    cxx_string_fini(&name);
    cxx_string_fini(&value);
    return is_known;
}
