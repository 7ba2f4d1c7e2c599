package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import tidelock.junit.TidelockExtension;

@Tag("server")
@ExtendWith(TidelockExtension.class)
class AcquireTest {
    @BeforeEach
    void storeRecipe(Tidelock client, @TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve("desk.LUA"), """
                return {
                  sit = function(tx, args)
                    return { path = tx:create(args.path, "", { ephemeral = true }), token = tx.zxid, item = "pen" }
                  end,
                  stand = function(tx, args)
                    tx:delete(args.path)
                    return { released = args.item == nil, tidy = false }
                  end,
                  leave = function(tx) tx:fail("stuck", "the chair is stuck") end,
                }
                """);
        client.putRecipes(directory);
    }

    @Test
    void theRecipesOwnFieldsMeanNothingToTheClient(Tidelock client) {
        try (var grant = client.acquirable("desk.sit", Map.of("path", "/own", "lease", 1L), "desk.stand").acquire()) {
            assertEquals("pen", grant.result().get("item"));
        }
        assertTrue(client.find("/own").isEmpty());
    }

    @Test
    void aFailedReleaseIsReportedAndStillEndsTheGrant(Tidelock client) {
        var grant = client.acquirable("desk.sit", Map.of("path", "/stuck"), "desk.leave").acquire();
        assertFails("refused", grant::release);
        assertTrue(client.find("/stuck").isEmpty());
    }
}
