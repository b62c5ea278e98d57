package io.kaiku.app.durable;

import static io.kaiku.app.cli.ExitCode.FAILED;
import static io.kaiku.app.cli.ExitCode.OK;
import static io.kaiku.app.cli.ExitCode.USAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Uses the commands of ordered topics and keeper groups from an empty directory, also carelessly.
 */
@Tag("long")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class OrderedCommandsTest {
  @AutoClose private Operator user;

  @BeforeEach
  void prepare(@TempDir Path directory) throws IOException {
    user = new Operator(directory);
  }

  @Test
  void topicsAreManagedAtRunTime() {
    user.start("eu", "--keeper");
    String seed = user.seed("eu");
    String admin = user.admin("eu");
    user.run(USAGE, "topics create orders").contains("--seed");
    user.run(USAGE, "topics create orders --max-age 7" + admin).contains("unit");
    user.run(FAILED, "topics create orders" + admin.replaceFirst(" --admin-token.*", ""))
        .contains("--admin-token-file");
    user.run(OK, "topics create orders --max-age 30d" + seed).contains("was created", "30d");
    user.run(FAILED, "topics create orders --max-age 2d" + admin).contains("topics change");
    user.run(OK, "topics change orders --max-bytes 1GiB" + admin).contains("30d", "1.0 GiB");
    user.run(OK, "topics list" + seed).containsPattern("orders +30d");
    user.run(OK, "topics show orders --json" + admin).contains("\"maxBytes\":1073741824");
    user.run(OK, "topics change orders --max-age auto" + admin).contains("or while needed");
    user.run(FAILED, "topics show order" + admin).contains("does not exist");

    user.run(FAILED, "pub orders a --live --wait 2" + seed).contains("orders");
    user.run(OK, "pub orders a b --durable --event-id job" + seed).contains("up to offset 2");
    user.run(OK, "pub orders a b c --durable --event-id job" + seed)
        .contains("stored 1 event", "already had 2");
    user.run(OK, "replay orders --from offset:2" + seed).isEqualTo("b\nc");
    user.run(OK, "subscription create orders billing --from now" + seed);
    user.run(OK, "subscription reset orders billing --from offset:2" + seed).contains("was reset");
    user.run(OK, "topics status orders" + seed)
        .contains("last offset: 5", "leader: " + user.id("eu"));

    user.start("us", "--name gateway");
    user.run(OK, "group status --via " + user.id("eu") + user.admin("us"))
        .contains("a lone keeper");
    assertThat(user.post("us", "api/durable/orders/events")).contains("\"offset\":6");
    assertThat(user.post("us", "api/durable/order/events")).contains("notStored");
    assertThat(user.post("us", "api/topics/orders/events?live")).contains("\"stored\":false");
    assertThat(user.post("us", "api/topics/orders/events")).contains("\"offset\":7");
    user.run(OK, "pub orders plain" + seed).contains("stored 1 event");
    user.run(OK, "replay orders --from offset:8" + seed).isEqualTo("plain");

    user.run(FAILED, "topics delete orders" + admin).contains("1 subscription", "--yes");
    user.run(OK, "topics delete orders --yes" + admin).contains("was deleted");
  }

  @Test
  void ownersAndTimersAreShown() {
    user.start("eu", "--keeper");
    String seed = user.seed("eu");
    user.run(OK, "owners" + seed).contains("nothing has an owner");
    user.run(FAILED, "timers unpaid" + seed).contains("does not exist");
    user.run(OK, "table create unpaid" + seed);

    try (EventBus service =
        EventBus.builder()
            .listen(KaikuProcess.LOOPBACK)
            .seeds(seed.replace(" --seed ", ""))
            .startBlocking()) {
      Wait.value(service.timers("unpaid", Codec.utf8()).repeat("report", Duration.ofHours(1), ""));
      Owner leader = service.lead("invoices", Scope.decidedIn("eu"), Term::awaitEnd);
      Wait.until("it leads", () -> !leader.terms().isEmpty());

      user.run(OK, "timers unpaid" + seed).containsPattern("1h +report");
      user.run(OK, "owners" + seed)
          .containsPattern("leader +invoices +eu +" + service.id() + ".*leads");
    }
  }

  @Test
  void aTableIsWrittenAndRead() {
    user.start("eu", "--keeper");
    String seed = user.seed("eu");

    user.run(FAILED, "table get prices tea" + seed).contains("does not exist");
    user.run(OK, "table create prices --key-expiry 1h" + user.admin("eu"))
        .contains("the table prices was created", "1h");
    user.run(OK, "table put prices tea 250 --if absent" + seed).contains("has the version");
    user.run(FAILED, "table put prices tea 1 --if absent" + seed).contains("has a value");
    user.run(OK, "table get prices tea" + seed).isEqualTo("250");
    user.run(OK, "table list prices --prefix t" + seed).isEqualTo("tea = 250");
    user.run(OK, "table watch prices --count 1 --json" + seed).contains("\"data\":\"250\"");
    user.run(OK, "topics status prices" + seed).contains("without a limit of age");
    user.run(OK, "table delete prices tea" + seed).contains("is deleted");
    user.run(FAILED, "table get prices tea" + seed).contains("has no value");
  }

  @Test
  void oneKeeperGrowsToThreeAndOutlivesTheirLoss() throws IOException {
    user.start("eu", "--keeper --keep orders");
    String admin = user.admin("eu");
    user.run(OK, "pub orders a --durable" + user.seed("eu"));
    user.start("us", "--keeper", "eu", "us", "ap");
    user.start("ap", "--keeper");
    String add = "group add " + user.id("us") + " " + user.id("ap");
    user.run(FAILED, add + admin).contains("runs alone");
    user.kill("ap");
    user.start("ap", "--keeper", "eu", "us", "ap");
    user.run(FAILED, add + " --timeout 0" + admin).contains("The keepers go on");
    user.run(OK, add + user.seed("eu")).contains("a group of 3: healthy");
    user.run(USAGE, "group prefer mars" + admin).contains("no keeper is in");
    user.run(OK, "group prefer us" + admin).containsPattern(" us .* leader");

    user.kill("ap");
    user.start("af", "--keeper", "eu", "us", "af");
    user.run(OK, "group replace " + user.id("ap") + " " + user.id("af") + admin)
        .contains("healthy");
    user.run(OK, "store backup " + user.path("af") + " " + user.path("backup"));
    user.run(OK, "group remove " + user.id("af") + admin).contains("a group of 2", "add a third");
    user.run(FAILED, "group force " + user.path("eu") + " --yes").contains("in use");

    user.close();
    user.wipe("af");
    user.run(OK, "store restore " + user.path("backup") + " " + user.path("af"));
    user.run(FAILED, "group force " + user.path("af")).contains("would be lost", "--yes");
    user.run(FAILED, "group force " + user.path("af") + " --yes").contains("--without-log");
    user.run(OK, "group force " + user.path("af") + " --yes --without-log")
        .containsPattern("orders +1");
    user.start("af", "--keeper", "eu", "us", "af");
    user.run(OK, "pub orders b --durable" + user.seed("af")).contains("offset 2");
    user.run(OK, "replay orders" + user.seed("af")).isEqualTo("a\nb");
  }

  @Test
  void newKeepersFoundOnlyOneGroup() throws IOException {
    String[] all = {"eu", "us", "ap"};
    Stream.of(all).forEach(name -> user.start(name, "--keeper", all));
    user.run(FAILED, "group status" + user.admin("eu")).contains("kaiku group found");
    user.run(OK, "group found" + user.admin("eu")).contains("a group of 3: healthy");
    user.run(OK, "topics create orders" + user.admin("us"));

    user.kill("eu");
    user.wipe("eu");
    user.start("eu", "--keeper", all);
    user.run(OK, "group found" + user.admin("eu")).contains("healthy");
    user.kill("us");
    user.run(OK, "group rejoin " + user.path("us")).contains("rejoins its group");
    user.start("us", "--keeper", all);
    user.run(OK, "group prefer us" + user.admin("ap")).containsPattern(" us .* leader");
    user.run(OK, "group status" + user.seed("eu")).containsOnlyOnce("a group of");
    user.run(OK, "topics list " + user.path("eu")).contains("orders");
  }

  @Test
  void foundingOfflineTakesEffectAtTheFirstStart() {
    String found = "group found --offline " + user.path("eu") + " eu=" + user.id("eu");
    user.run(OK, found).contains("founds the group");
    user.run(OK, found).contains("unchanged");
    user.start("eu", "--keeper --keep orders");
    user.run(OK, "pub orders a --durable" + user.seed("eu")).contains("offset 1");
    user.run(OK, "group status" + user.admin("eu")).contains("a group of 1");
    user.kill("eu");
    user.run(OK, "group force " + user.path("eu/events") + " --yes")
        .containsPattern("orders +1")
        .doesNotContain("holds no log");
    user.start("eu", "--keeper");
    user.run(OK, "pub orders b --durable" + user.seed("eu")).contains("offset 2");
  }
}
