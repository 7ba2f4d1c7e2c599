package tidelock;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** Elects one leader at a time among the candidates, in the order of their arrival. */
public final class Election {
    private static final GrantKind KIND = GrantKind.of(
            new Ending("election.resign", "resigned", Ending.OnFullDisk.SUCCEEDS), GrantKind.Trait.PATIENT);

    private final Calls calls;
    private final Map<String, Object> at;
    private final GrantKind kind;
    private final String function;
    private final Map<String, Object> args;

    /**
     * The current leader.
     *
     * @param value what the leader has published
     * @param token the fencing token of its term
     * @param session the ID of its session
     */
    public record Leader(String value, long token, long session) { }

    /** A leader's grant. Releasing it resigns. */
    public static final class Term extends Tidelock.Grant {
        private Term(Calls calls, Hold hold) {
            super(calls, hold);
        }

        /**
         * Publishes a new value without ending the term.
         *
         * @param value at most 4,096 bytes
         */
        public void proclaim(String value) {
            calls.upkeep("election.proclaim", Values.with(hold.releaseArgs, "value", value), Map.of());
        }
    }

    Election(Calls calls, Map<String, Object> at) {
        this(calls, at, KIND, "election.campaign", at);
    }

    private Election(Calls calls, Map<String, Object> at, GrantKind kind, String function, Map<String, Object> args) {
        this.calls = calls;
        this.at = at;
        this.kind = kind;
        this.function = function;
        this.args = args;
    }

    /**
     * {@return an election whose candidates call your own function}
     *
     * @param campaign the name of a function that declares a grant, such as "zoned.campaign"
     * @param arguments what it gets besides the path and the value
     */
    @CheckReturnValue
    public Election using(String campaign, Map<String, ?> arguments) {
        var all = new LinkedHashMap<String, Object>(arguments);
        all.putAll(at);
        return new Election(calls, at, GrantKind.of(null, GrantKind.Trait.PATIENT), campaign, all);
    }

    /**
     * {@return a candidacy, which campaigns for one term each time it is acquired}
     *
     * @param value what observers see, such as this process's address
     */
    public Acquirable<Term> candidacy(String value) {
        return new Acquirable<>(calls, kind, function, Values.with(args, "value", value),
                hold -> new Term(calls, hold));
    }

    /**
     * Starts a thread that runs the task whenever this client leads.
     *
     * @param value what observers see, such as this process's address
     * @param task the leader's work, which is interrupted when the term ends
     * @return the loop, which runs until it is closed
     * @throws TidelockException.InvalidRequest if the election's path is not valid
     */
    public LeaderLoop whileLeading(String value, LeaderLoop.Task task) {
        return LeaderLoop.start(calls.engine(), candidacy(value), task);
    }

    /** {@return the current leader, or nothing} */
    public Optional<Leader> leader() {
        return leaderOf(calls.query("election.observe", at));
    }

    /**
     * Reports the current leader, and then each change. A term that ends before it is observed is skipped.
     *
     * @param listener receives the leader, or nothing while there is none
     * @return the follower, which runs until it is closed
     */
    public Follower follow(Consumer<Optional<Leader>> listener) {
        var last = new AtomicReference<Optional<Leader>>();
        return Follower.ofChanges(calls.engine(), (String) at.get("path"), "/leader", false, follower -> {
            var leader = leaderOf(follower.query("election.observe", at));
            if (!leader.equals(last.getAndSet(leader))) {
                follower.emit(listener, leader);
            }
        });
    }

    private static Optional<Leader> leaderOf(Object observed) {
        return Optional.ofNullable(observed).map(leader -> new Leader(Values.text(leader, "value"),
                Values.number(leader, "token"), Values.number(leader, "session")));
    }
}
