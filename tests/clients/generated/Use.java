import generated.AwkwardClient;
import generated.ConfigClient;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import tidelock.Tidelock;
import tidelock.TidelockException;
import tidelock.WriteOptions;

/** Calls awkward.lua and a built-in recipe through their generated clients. */
public final class Use {
    private Use() { }

    private static void same(Object got, Object want) {
        if (!Objects.deepEquals(got, want)) {
            throw new AssertionError(Arrays.deepToString(new Object[] {got, want}));
        }
    }

    private static <T extends RuntimeException> T failure(Class<T> type, Runnable call) {
        try {
            call.run();
        } catch (RuntimeException e) {
            return type.cast(e);
        }
        throw new AssertionError("the call succeeded");
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static void echo(AwkwardClient awkward) {
        var item = new AwkwardClient.EchoArgsItemsItem("a").tags(List.of(new byte[] {-1}, new byte[0]));
        var result = awkward.echo(new AwkwardClient.EchoArgs(Long.MAX_VALUE, List.of(item), 2, bytes("text"), "tea")
                .byName(Map.of("k", Arrays.asList(1L, null))).inner(new AwkwardClient.EchoArgsInner().flag(false)));
        same(new Object[] {result.big(), result.raw(), result.text(), result.ratio()},
                new Object[] {Long.MAX_VALUE, bytes("text"), "tea", 2.0});
        same(result.items().get(0).tags().toArray(), new Object[] {new byte[] {-1}, new byte[0]});
        same(Arrays.asList(result.byName().get("k"), result.inner().flag(), result.small()),
                Arrays.asList(Arrays.asList(1L, null), false, null));
        var names = awkward.asQuery().class_(new AwkwardClient.ClassArgs().wait_(2).fields(3).xc3a9(4).aBU0022("odd"));
        same(List.of(names.wait_(), names.fields(), names.xc3a9(), names.aBU0022()), List.of(2L, 3L, 4L, "odd"));
    }

    private static void sit(AwkwardClient awkward) {
        var args = new AwkwardClient.SeatArgs("/java-seat");
        failure(IllegalStateException.class, () -> awkward.seat(args.row("text")));
        AwkwardClient guarded;
        try (var seat = awkward.seat(args.row(7), Duration.ofSeconds(10))) {
            guarded = new AwkwardClient(seat.guarded());
            same(List.of(seat.held(), seat.fields().row(), awkward.trySeat(args).isEmpty()), List.of(true, 7L, true));
        }
        same(failure(TidelockException.class, () -> echo(guarded)).name, "guard_failed");
        awkward.tryStand(Map.of("path", "/java-seat")).orElseThrow().close();
    }

    public static void main(String[] arguments) {
        try (var client = Tidelock.connect()) {
            var awkward = new AwkwardClient(client);
            echo(awkward);
            sit(awkward);
            same(awkward.wait_(new AwkwardClient.WaitArgs("/java").try_(true)).isEmpty(), true);
            failure(TidelockException.Timeout.class, () ->
                    awkward.wait_(new AwkwardClient.WaitArgs("/java"), WriteOptions.waitAtMost(Duration.ofMillis(50))));
            client.create("/java", "here");
            same(awkward.wait_(new AwkwardClient.WaitArgs("/java")).orElseThrow(), bytes("here"));
            same(failure(TidelockException.Refused.class, () -> awkward.fillUp(new AwkwardClient.FillUpArgs())).code(),
                    AwkwardClient.ERROR_FULL);
            same(awkward.empty(new AwkwardClient.EmptyArgs()).list(), List.of());
            same(awkward.new_("any"), "any");
            failure(IllegalStateException.class, () -> awkward.lie(new AwkwardClient.LieArgs()));
            var config = new ConfigClient(client);
            var items = List.of(new ConfigClient.PutAllArgsItemsItem("/java-config", bytes("v")));
            same(config.putAll(new ConfigClient.PutAllArgs(items)).get(0).version(), 1L);
            same(config.asQuery().get(new ConfigClient.GetArgs("/java-config")).orElseThrow().data(), bytes("v"));
        }
        System.out.println("passed");
    }
}
