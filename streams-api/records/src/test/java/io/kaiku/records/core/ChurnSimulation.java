package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.MINUTE_MS;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.records.core.SimulatedDht.RecordHost;
import io.kaiku.records.core.SimulatedDht.Server;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * Writes and reads records while 30 % of the peers, writers included, are replaced, and the network
 * is partitioned twice, each time for a sixth of the run.
 *
 * <p>Every writer has a slot in the first record, and each other record has ten writers. A read is
 * complete if it returns, for every slot, the last entry that was acknowledged before the read
 * began, or a newer one. Only the writes on the other side of a partition that still lasts are
 * exempt. A failed read is incomplete.
 */
final class ChurnSimulation {
  private static final int CHURN_PERCENT = 30;
  private static final int WRITERS_PER_RECORD = 10;

  /**
   * The size of a run.
   *
   * @param minorityPercent the smaller side of the second partition; the first one is into halves
   * @param coldPercent the new peers that start without a routing table
   */
  record Scale(
      int peers,
      int writers,
      int records,
      int reads,
      int minutes,
      int minorityPercent,
      int coldPercent) {}

  /**
   * The result of a run.
   *
   * @param interrupted the writes that are pending because a partition began while they ran
   * @param reads without those whose reader was killed
   * @param prompt the complete reads that took one lookup and one round of requests
   * @param required the number of entries that the reads were checked for
   * @param finallyComplete the records whose read was complete at the end, after the churn
   */
  record Report(
      int writes,
      int acknowledged,
      int interrupted,
      int reads,
      int complete,
      int prompt,
      long required,
      int finallyComplete) {}

  private record Assignment(Server writer, SignedGrant grant) {}

  /** An acknowledged write, and the partition during which it ran, or 0. */
  private record Write(Server writer, SlotVersion version, int partition) {}

  private final Scale scale;
  private final SplittableRandom random;
  private final SimulatedDht dht;
  private final List<Assignment> assignments = new ArrayList<>();
  private final Map<RecordKey, List<Write>> history = new LinkedHashMap<>();
  private int partition;
  private int minorityPercent;
  private int writes;
  private int interrupted;
  private int reads;
  private int complete;
  private int prompt;
  private long required;

  private ChurnSimulation(long seed, Scale scale) {
    this.scale = scale;
    this.random = new SplittableRandom(seed);
    this.dht = new SimulatedDht(seed, scale.peers);
    List<Server> writers = new ArrayList<>(dht.alive.subList(0, scale.writers));
    for (int record = 0; record < scale.records; record++) {
      Collections.shuffle(writers, Random.from(random));
      for (int slot = 0; slot < (record == 0 ? scale.writers : WRITERS_PER_RECORD); slot++) {
        Server writer = writers.get(slot);
        SignedGrant grant = RecordFixtures.grant("record-" + record, slot, writer.identity);
        assignments.add(new Assignment(writer, grant));
        history.putIfAbsent(grant.key(), new ArrayList<>());
      }
    }
  }

  static Report run(long seed, Scale scale) {
    Report report = new ChurnSimulation(seed, scale).run();
    System.out.println("seed " + seed + ", " + scale + ": " + report);
    return report;
  }

  private Report run() {
    assignments.forEach(this::write);
    dht.network.runForMs(MINUTE_MS);

    long durationMs = scale.minutes * MINUTE_MS;
    List<RecordKey> keys = List.copyOf(history.keySet());
    List<Server> leaving = new ArrayList<>(dht.alive);
    Collections.shuffle(leaving, Random.from(random));
    spread(
        scale.peers * CHURN_PERCENT / 100,
        durationMs,
        () -> dht.replace(leaving.removeLast(), random.nextInt(100) < scale.coldPercent));
    spread(scale.reads / 3, durationMs, () -> write(pick(assignments)));
    spread(
        scale.reads,
        durationMs,
        () -> read(random.nextInt(10) == 0 ? keys.getFirst() : pick(keys)));
    dht.network.after(durationMs / 6, () -> partition(1, 50));
    dht.network.after(2 * durationMs / 6, () -> partition(0, 0));
    dht.network.after(4 * durationMs / 6, () -> partition(2, scale.minorityPercent));
    dht.network.after(5 * durationMs / 6, () -> partition(0, 0));
    dht.network.runForMs(durationMs + MINUTE_MS);

    int acknowledged = history.values().stream().mapToInt(List::size).sum();
    var during =
        new Report(writes, acknowledged, interrupted, reads, complete, prompt, required, 0);
    keys.forEach(this::read);
    dht.network.runForMs(MINUTE_MS);
    return new Report(
        writes,
        acknowledged,
        interrupted,
        during.reads,
        during.complete,
        during.prompt,
        during.required,
        complete - during.complete);
  }

  private void spread(int times, long durationMs, Runnable action) {
    random.longs(times, 0, durationMs).forEach(delayMs -> dht.network.after(delayMs, action));
  }

  private <T> T pick(List<T> candidates) {
    return candidates.get(random.nextInt(candidates.size()));
  }

  private void partition(int number, int percent) {
    partition = number;
    minorityPercent = percent;
    if (number == 0) {
      dht.network.heal();
    } else {
      dht.network.partition(peer -> isInMinority(peer.index()));
    }
  }

  private boolean isInMinority(int index) {
    return index * 37 % 100 < minorityPercent; // 37 spreads the writers over both sides
  }

  private void write(Assignment assignment) {
    Server writer = assignment.writer;
    if (writer.peer.alive()) {
      Bytes value = Bytes.utf8("value " + ++writes);
      int partitionAtStart = partition;
      writer
          .records()
          .request(
              id -> new RecordCommand.Write(id, assignment.grant, value),
              result -> {
                if (result instanceof RecordEvent.WriteDone done) {
                  var write = new Write(writer, done.entry().version(), partition);
                  history.get(assignment.grant.key()).add(write);
                } else if (result instanceof RecordEvent.Failed failed
                    && failed.isPending()
                    && partitionAtStart == 0
                    && partition != 0) {
                  interrupted++;
                }
              });
    }
  }

  private void read(RecordKey key) {
    Server reader = dht.randomServer();
    Map<Integer, SlotVersion> expected = new HashMap<>();
    for (Write write : history.get(key)) {
      if (write.partition != partition
          || isInMinority(write.writer.peer.index()) == isInMinority(reader.peer.index())) {
        expected.put(write.version.slot(), write.version);
      }
    }
    RecordHost client = reader.newClient();
    client.request(
        id -> new RecordCommand.Read(id, key),
        result -> {
          reads++;
          required += expected.size();
          var merged = new SlotMap();
          if (result instanceof RecordEvent.ReadDone done) {
            done.entries().forEach(merged::merge);
            if (expected.values().stream().noneMatch(merged::lacks)) {
              complete++;
              prompt += client.lookups == 1 && client.readRounds == 1 ? 1 : 0;
            }
          }
        });
  }
}
