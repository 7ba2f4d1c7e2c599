package tidelock;

import java.util.AbstractList;
import java.util.Collection;
import java.util.List;

/**
 * A guard as the protocol has it: a list that ends with a grant's token. The servers keep a grant for a short time
 * after the client has reported its loss, so the token of a lost grant is replaced by one that never matches.
 */
final class Guard extends AbstractList<Object> {
    private final Tidelock.Grant grant;
    private final List<String> head;

    Guard(Tidelock.Grant grant, String... head) {
        this.grant = grant;
        this.head = List.of(head);
    }

    /** Checks the value of the option guard. After a session's expiry, the write may have another error to report. */
    static void rejectLost(Object option) {
        if (!(option instanceof Collection<?> guards)) {
            return;
        }
        for (Object each : guards) {
            if (each instanceof Guard guard && guard.grant.error() instanceof TidelockException.NoNode loss) {
                throw TidelockException.of("guard_failed",
                        String.format("the lock that guards this write is no longer held (%s)", loss.getMessage()));
            }
        }
    }

    @Override
    public Object get(int index) {
        if (index != head.size()) {
            return head.get(index);
        }
        // While the client closes, the servers keep the grant until its work has ended.
        TidelockException loss = grant.error();
        return loss == null || loss instanceof TidelockException.Closed ? grant.token : Long.MAX_VALUE;
    }

    @Override
    public int size() {
        return head.size() + 1;
    }
}
