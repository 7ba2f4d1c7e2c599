import java.util.concurrent.atomic.AtomicReference;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import tidelock.Tidelock;
import tidelock.spring.TidelockLockRegistry;

/** Works for as long as Spring reports that it leads, without looking at its grant. */
public final class LeaderWorker {
    private LeaderWorker() { }

    public static void main(String[] args) throws InterruptedException {
        var client = Holds.connect();
        var term = new AtomicReference<Tidelock.Grant>();
        var registry = new TidelockLockRegistry(client, "/locks");
        var initiator = new LockRegistryLeaderInitiator(registry, new DefaultCandidate("node-1", "planner") {
            @Override
            public void onGranted(Context context) {
                term.set(registry.obtain("planner").grant()); // has the token, guard() and held()
            }
        });
        initiator.start();
        for (Tidelock.Grant seen = null;; Thread.sleep(10)) {
            if (!initiator.getContext().isLeader()) {
                seen = term.get(); // isLeader() becomes true just before onGranted runs
            } else if (term.get() != null && (term.get() != seen || seen.held())) {
                Holds.work(term.get().token, false);
            }
        }
    }
}
