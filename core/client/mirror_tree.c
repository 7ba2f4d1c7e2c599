#include "core/client/mirror_tree.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/hash.h"

/* After more changes without a listing, sorting the names again is cheaper. */
enum { EDITS_MAX = 64 };

void mirror_tree_init(struct mirror_tree *t, uint64_t seed)
{
    *t = (struct mirror_tree){ .seed = seed };
    list_init(&t->nodes);
}

struct mirror_node *mirror_tree_find(const struct mirror_tree *t, struct bytes path)
{
    const uint64_t hash = hash_keyed(path, t->seed);

    for (struct table_link *at = table_chain(&t->table, hash); at != NULL; at = at->next) {
        struct mirror_node *n = CONTAINER_OF(at, struct mirror_node, link);

        if (at->hash == hash && bytes_equal(bytes_of(n->path, n->path_len), path)) return n;
    }
    return NULL;
}

static struct mirror_node *find_parent(const struct mirror_tree *t, struct bytes path)
{
    size_t len = path.len;

    if (len <= 1) return NULL;
    while (len > 1 && path.ptr[--len] != '/') continue;
    return mirror_tree_find(t, bytes_of(path.ptr, len));
}

static const char *name_of(const struct mirror_node *child)
{
    return strrchr(child->path, '/') + 1;
}

/* The offset of the first name that is not below `name`. */
static size_t names_search(const struct buf *names, const char *name)
{
    const char *all = (const char *) names->ptr;
    size_t low = 0, high = names->len;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        while (middle > low && all[middle - 1] != '\0') middle--;
        if (strcmp(all + middle, name) < 0) {
            low = middle + strlen(all + middle) + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Keeps the parent's sorted names, if it has any, in step with a child that comes or goes. */
static void names_edit(const struct mirror_node *child, bool adds)
{
    struct buf *names = &child->parent->names;

    if (++child->parent->edits > EDITS_MAX) buf_fini(names);
    if (names->len == 0) return;
    const char *name = name_of(child);
    const size_t size = strlen(name) + 1, at = names_search(names, name);

    if (adds) {
        buf_reserve(names, size);
        memmove(names->ptr + at + size, names->ptr + at, names->len - at);
        memcpy(names->ptr + at, name, size);
        names->len += size;
    } else {
        names->len -= size;
        memmove(names->ptr + at, names->ptr + at + size, names->len - at);
    }
}

static struct mirror_node *node_add(struct mirror_tree *t, struct bytes path)
{
    struct mirror_node *n = mem_zalloc(sizeof *n + path.len + 1);

    memcpy(n->path, path.ptr, path.len);
    n->path_len = path.len;
    n->parent = find_parent(t, path);
    list_init(&n->children);
    list_init(&n->sibling);
    if (n->parent != NULL) {
        list_push(&n->parent->children, &n->sibling);
        n->parent->children_count++;
        names_edit(n, true);
    }
    list_push(&t->nodes, &n->all);
    table_add(&t->table, &n->link, hash_keyed(path, t->seed));
    t->bytes += MIRROR_NODE_BYTES + path.len;
    return n;
}

void mirror_tree_put(struct mirror_tree *t, struct bytes path, struct bytes data,
                     uint64_t mzxid)
{
    struct mirror_node *n = mirror_tree_find(t, path);

    if (n == NULL) n = node_add(t, path);
    t->bytes = t->bytes - n->len + data.len;
    free(n->data);
    n->data = NULL;
    n->len = data.len;
    n->mzxid = mzxid;
    if (data.ptr == NULL) return;
    n->data = memcpy(mem_alloc(data.len + 1), data.ptr, data.len);
    n->data[data.len] = '\0';
}

static void node_free(struct mirror_tree *t, struct mirror_node *n)
{
    LIST_EACH_SAFE(at, after, &n->children)
    {
        CONTAINER_OF(at, struct mirror_node, sibling)->parent = NULL;
        list_remove(at);
    }
    if (n->parent != NULL) {
        list_remove(&n->sibling);
        n->parent->children_count--;
        names_edit(n, false);
    }
    list_remove(&n->all);
    table_remove(&t->table, &n->link);
    t->bytes -= MIRROR_NODE_BYTES + n->path_len + n->len;
    buf_fini(&n->names);
    free(n->data);
    free(n);
}

void mirror_tree_remove(struct mirror_tree *t, struct bytes path)
{
    struct mirror_node *n = mirror_tree_find(t, path);

    if (n != NULL) node_free(t, n);
}

void mirror_tree_clear(struct mirror_tree *t)
{
    LIST_EACH_SAFE(at, after, &t->nodes)
    node_free(t, CONTAINER_OF(at, struct mirror_node, all));
    table_fini(&t->table);
    mirror_tree_init(t, t->seed);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *) a, *(const char *const *) b);
}

struct bytes mirror_node_names(struct mirror_node *n)
{
    n->edits = 0;
    if (n->children_count == 0) return (struct bytes){ 0 };
    if (n->names.len > 0) return buf_bytes(&n->names);

    const char **names = mem_alloc(n->children_count * sizeof *names);
    size_t count = 0;

    LIST_EACH(at, &n->children)
    {
        names[count++] = name_of(CONTAINER_OF(at, struct mirror_node, sibling));
    }
    qsort(names, count, sizeof *names, compare_names);
    for (size_t i = 0; i < count; i++) buf_put(&n->names, names[i], strlen(names[i]) + 1);
    free(names);
    return buf_bytes(&n->names);
}
