package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.SequencedMap;

/**
 * A group of three with a {@link CatalogueHistory}. The tables of its first part are in a Raft
 * snapshot, whose entries are deleted, and the second part is in the tail of the log. The member
 * {@code ap} was stopped before the second part, so it has to catch up from that tail.
 */
final class GroupSample implements Samples.Sample {
  private final GroupFiles files;
  private final SequencedMap<String, EventBus> running = new LinkedHashMap<>();

  GroupSample(Path directory) {
    files = new GroupFiles(directory);
  }

  @Override
  public void write() throws Exception {
    EventBus bus = startAll();
    var admin = new KeeperOperations(bus);
    admin.found("us");
    new CatalogueHistory(bus).writeFirstPart();
    admin.approachCheckpoint("us");
    // A new leader begins a new segment, so that the snapshot replaces all large ones.
    admin.prefer("eu");
    admin.completeCheckpoint("eu");
    for (String member : GroupFiles.MEMBERS) {
      awaitUntil(() -> files.dependsOnSnapshot(member));
    }
    admin.prefer("eu");
    stop("ap");
    new CatalogueHistory(bus).writeSecondPart();
    stop("us");
    stop("eu");
  }

  @Override
  public void read() throws Exception {
    EventBus bus = startAll();
    DurableTopic<String> orders = new OrderHistory(bus).orders();
    awaitUntil(
        () -> {
          files.requireOriginalLogs();
          return Probes.statusOf(orders).filter(Probes::isReplicated).isPresent();
        });
    for (LogStatus.Keeper keeper : await(orders.status()).keepers()) {
      found("member", keeper.dataCentre(), keeper.id(), keeper.events(), keeper.unavailable());
    }
    new CatalogueHistory(bus).read("group");
    // The majority now needs the member that was behind.
    stop("us");
    await(orders.publish("last"));
    running.forEach(
        (name, member) ->
            found("replay at", name, Probes.valuesAndOffsets(new OrderHistory(member).orders())));
    stop("ap");
    stop("eu");
    files.requireOriginalLogs();
  }

  /** Starts all members, and returns {@code eu}. */
  private EventBus startAll() throws IOException {
    for (String member : GroupFiles.MEMBERS) {
      running.put(
          member,
          EventBus.builder()
              .listen("/memory/" + (7201 + running.size()))
              .dataCentre(member)
              .dataFolder(files.directory().resolve(member))
              .config(files.settingsOf(member))
              .seeds(
                  running.values().stream()
                      .map(bus -> addressOf(bus.peer()))
                      .toArray(String[]::new))
              .startBlocking());
    }
    return running.firstEntry().getValue();
  }

  private void stop(String member) {
    Objects.requireNonNull(running.remove(member)).close();
  }
}
