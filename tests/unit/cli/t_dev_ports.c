/* t_dev_ports.c -- development clusters that start at the same time get different ports. */
#include "cli/dev/dev_state.h"
#include "tests/lib/tap.h"

/* Nobody listens on them yet. Random picks would collide about ten times. */
static void a_picked_port_is_not_picked_again(void)
{
    static bool is_picked[UINT16_MAX + 1];
    int repeats = 0;

    for (int cluster = 0; cluster < 150; cluster++) {
        struct dev_state state = { .nodes_count = 3 };

        IS(dev_state_pick_ports(&state), 0);
        for (unsigned i = 0; i < state.nodes_count; i++) {
            const struct dev_node *n = &state.nodes[i];

            repeats += is_picked[n->client_port] + is_picked[n->peer_port];
            is_picked[n->client_port] = is_picked[n->peer_port] = true;
        }
    }
    IS(repeats, 0);
}

int main(void)
{
    TEST(a_picked_port_is_not_picked_again);
    return tap_done();
}
