#include "core/machine/script.h"

#include "core/tree/path.h"

bool script_node_read(struct kv_view *v, const char *directory, struct bytes name,
                      struct node *n)
{
    struct buf path = { 0 };

    path_join(&path, bytes_str(directory), name);
    const bool found = node_read(v, buf_bytes(&path), n);

    buf_fini(&path);
    return found;
}

struct bytes script_node_data(struct kv_view *v, const char *directory, struct bytes name)
{
    struct node n;

    return script_node_read(v, directory, name, &n) ? n.data : (struct bytes){ 0 };
}

struct bytes script_name_of(const char *directory, struct bytes path)
{
    const struct bytes top = bytes_str(directory);

    if (path.len <= top.len + 1 || !path_is_within(path, top)) return (struct bytes){ 0 };
    struct bytes rest = bytes_of(path.ptr + top.len + 1, path.len - top.len - 1);

    return bytes_cut(&rest, '/');
}

bool script_names_have(struct bytes names, struct bytes name)
{
    struct reader r = reader_of(names);

    while (reader_left(&r) > 0 && !r.bad) {
        if (bytes_equal(read_bytes(&r, SIZE_MAX), name)) return true;
    }
    return false;
}
