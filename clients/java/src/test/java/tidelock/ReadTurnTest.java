package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.eventually;

import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class ReadTurnTest {
    private static ReadTurn vacant(long gapNanos) {
        var turn = new ReadTurn(gapNanos);
        assertFalse(turn.borrow());
        turn.offer();
        return turn;
    }

    @Test
    void theReaderKeepsTheTurnUntilACallerWantsIt() {
        var turn = new ReadTurn(Calls.FOREVER);
        turn.offer();
        assertFalse(turn.borrow());
        turn.offer();
        assertTrue(turn.borrow());
    }

    @Test
    void nothingTakesTheTurnFromACaller() throws InterruptedException {
        var turn = vacant(1000);
        assertTrue(turn.borrow());
        var reader = Threads.start("reader", turn::await);
        assertFalse(turn.borrow());
        turn.offer();
        turn.recall();
        reader.interrupt();
        reader.join(20);
        assertTrue(reader.isAlive());
        assertFalse(turn.borrow());
        turn.giveBack(true);
        eventually(() -> !reader.isAlive());
    }

    @Test
    void theReaderTakesBackATurnThatStaysVacant() {
        var turn = vacant(ReadTurn.GAP_NANOS);
        assertTimeoutPreemptively(PATIENCE, turn::await);
        assertFalse(turn.borrow());
    }

    @Test
    void theReaderContinuesWithoutTheGapIfAResponseIsDue() throws InterruptedException {
        for (var action : List.<Consumer<ReadTurn>>of(ReadTurn::recall, turn -> {
            assertTrue(turn.borrow());
            turn.giveBack(false);
        })) {
            var turn = vacant(Calls.FOREVER);
            var reader = Threads.start("reader", turn::await);
            eventually(() -> reader.getState() == Thread.State.TIMED_WAITING);
            action.accept(turn);
            reader.join(PATIENCE.toMillis());
            assertEquals(Thread.State.TERMINATED, reader.getState());
        }
    }
}
