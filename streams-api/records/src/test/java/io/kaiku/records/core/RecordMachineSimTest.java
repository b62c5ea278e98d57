package io.kaiku.records.core;

import static io.kaiku.records.core.RecordCluster.ROUND_TRIP_MS;
import static io.kaiku.records.core.RecordFixtures.DAY_MS;
import static io.kaiku.records.core.RecordFixtures.HOUR_MS;
import static io.kaiku.records.core.RecordFixtures.MINUTE_MS;
import static io.kaiku.records.core.RecordFixtures.NAME;
import static io.kaiku.records.core.RecordFixtures.START_MS;
import static io.kaiku.records.core.RecordFixtures.entry;
import static io.kaiku.records.core.RecordFixtures.identity;
import static io.kaiku.records.core.RecordFixtures.valuesOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.records.core.RecordCluster.Fault;
import io.kaiku.records.core.RecordCluster.Node;
import io.kaiku.records.core.RecordEvent.Failed;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Reads, writes, renewals and replication in virtual time, on five servers unless stated. */
class RecordMachineSimTest {
  private static final List<SignedEntry> FULL_RECORD =
      IntStream.range(0, SlotMap.SLOTS)
          .mapToObj(slot -> entry(NAME, slot, START_MS, "x".repeat(SignedEntry.MAX_VALUE_BYTES)))
          .toList();

  private final RecordCluster cluster = new RecordCluster(1, 5);
  private final Node writer = cluster.addClient();
  private final SignedGrant grant = writer.grant(0);

  private static Failed failure(RecordEvent.Result result) {
    return RecordCluster.expect(Failed.class, result);
  }

  private void setFault(int servers, Fault fault) {
    cluster.servers.subList(0, servers).forEach(server -> server.fault = fault);
  }

  private static Fault sending(List<SlotVersion> versions, List<Bytes> entries) {
    return (request, honest) -> new Response(ServerOutcome.OK, honest.clockMs(), versions, entries);
  }

  private void run(long durationMs) {
    cluster.network.runForMs(durationMs);
  }

  private static long roundTripsOf(RecordCluster in, Runnable operation) {
    long startMs = in.nowMs();
    operation.run();
    return (in.nowMs() - startMs) / ROUND_TRIP_MS;
  }

  @Nested
  class Writing {
    @Test
    void aWriteAndAReadTakeOneRoundTripEach() {
      Node other = cluster.addClient();
      other.write(other.grant(9), "b");

      assertThat(roundTripsOf(cluster, () -> writer.write(grant, "a"))).isEqualTo(1);
      assertThat(
              roundTripsOf(cluster, () -> assertThat(cluster.values()).containsExactly("a", "b")))
          .isEqualTo(1);
    }

    @Test
    void aServerStoresItsOwnWritesOnlyIfItIsAmongTheClosest() {
      var large = new RecordCluster(1, 30);
      for (Node server : large.servers) {
        assertThat(server.write(server.grant(server.number), "a").copies()).isEqualTo(20);
      }

      assertThat(large.servers.stream().map(server -> server.machine.storedEntries()))
          .containsOnly(0, 30);
    }

    @Test
    void concurrentWritesOfOneSlotTakeEffectInOrder() {
      long last = 0;
      for (int i = 0; i < 20; i++) {
        Bytes value = Bytes.utf8("" + i);
        last = writer.submit(id -> new RecordCommand.Write(id, grant, value));
      }
      writer.await(last);

      assertThat(cluster.values()).containsExactly("19");
      assertThat(writer.counts).containsEntry(Metric.WRITE_OK, 20);
    }

    @Test
    void aWriteWinsAfterARestartThatHasSetTheClockBack() {
      writer.clockOffsetMs = 2 * MINUTE_MS;
      long firstMs = writer.write(grant, "old").entry().timestampMs();
      writer.restart();
      writer.clockOffsetMs = -2 * MINUTE_MS;

      assertThat(writer.write(grant, "new").entry().timestampMs()).isEqualTo(firstMs + 1);
      assertThat(cluster.values()).containsExactly("new");
    }

    @Test
    void aWriteWithoutAMajorityIsPendingAndCompletesLater() {
      setFault(5, RecordCluster.SILENT);
      Failed failed = failure(writer.tryWrite(grant, "a"));
      assertThat(failed.isPending()).isTrue();
      assertThat(failed.problem()).contains("unconfirmed", "5 did not respond");

      setFault(5, (request, honest) -> honest);
      cluster.servers.forEach(Node::restart);
      run(3 * MINUTE_MS);
      assertThat(cluster.values()).containsExactly("a");
    }

    @Test
    void aWriteThatFailsInALaterRoundIsPendingIfAnEarlierRoundStoredIt() {
      var brief = writer.grant(0, START_MS, START_MS + MINUTE_MS);
      SignedEntry newer = entry(NAME, 0, START_MS + 2 * MINUTE_MS, "newer");
      setFault(1, sending(List.of(), List.of(newer.encoded())));

      Failed failed = failure(writer.tryWrite(brief, "a"));
      setFault(1, (request, honest) -> honest);
      assertThat(cluster.values()).containsExactly("a");
      assertThat(failed.isPending()).isTrue();
    }

    @Test
    void aWriteIsPendingIfOnlyTheResponsesAreInvalid() {
      setFault(5, sending(List.of(), List.of(Bytes.utf8("garbage"))));
      assertThat(failure(writer.tryWrite(grant, "a")).isPending()).isTrue();

      setFault(5, (request, honest) -> new Response(ServerOutcome.OK, -1, List.of(), List.of()));
      assertThat(failure(writer.tryWrite(grant, "b")).isPending()).isTrue();
    }

    @Test
    void fullServersRejectANewSlotButAcceptAnUpdate() {
      var small = new RecordCluster(1, 0);
      small.addServer(1);
      Node client = small.addClient();
      client.write(client.grant(0), "a");

      Failed failed = failure(client.tryWrite(client.grant(1), "b"));
      assertThat(failed.isPending()).isFalse();
      assertThat(failed.remedy()).contains("kaiku.records.max-entries");
      client.write(client.grant(0), "c");
      assertThat(small.values()).containsExactly("c");
    }

    @Test
    void aFailedLookupWritesNothing() {
      cluster.servers.forEach(server -> cluster.network.kill(server.peer));

      Failed failed = failure(writer.tryWrite(grant, "a"));
      assertThat(failed.problem()).endsWith("no DHT server responded");
      assertThat(failed.isPending()).isFalse();
      assertThat(writer.renewals.size()).isZero();
    }

    @Test
    void aPeerRenewsALimitedNumberOfSlots() {
      SignedEntry model = FULL_RECORD.getFirst();
      for (int i = 0; i < Renewals.MAX_SLOTS; i++) {
        var key = new RecordKey(model.grant().key().owner(), "other" + i, Bytes.EMPTY);
        var other = new SignedGrant(key, 0, writer.peer.id(), 0, Long.MAX_VALUE, Bytes.EMPTY);
        var held = new SignedEntry(other, model.version(), model.value(), model.encoded());
        writer.renewals.hold(held, Long.MAX_VALUE);
      }

      assertThat(failure(writer.tryWrite(grant, "a")).problem()).contains("renews 4096 slots");
    }
  }

  @Nested
  class Grants {
    @Test
    void anExpiredOrFutureGrantFailsWithItsTime() {
      var expired = writer.grant(0, START_MS - DAY_MS, START_MS);
      var future = writer.grant(0, START_MS + HOUR_MS, START_MS + DAY_MS);

      assertThat(failure(writer.tryWrite(expired, "a")).problem())
          .endsWith("the grant expired at 2030-01-01T00:00:00Z");
      assertThat(failure(writer.tryWrite(future, "a")).problem())
          .endsWith("not valid before 2030-01-01T01:00:00Z");
    }

    @Test
    void aNewGrantWorksAlthoughTheClockOfTheOwnerIsAhead() {
      writer.write(writer.grant(0, START_MS + MINUTE_MS, START_MS + DAY_MS), "a");

      assertThat(cluster.values()).containsExactly("a");
    }

    @Test
    void aSuccessorTakesOverASlotForGood() {
      var first = writer.grant(0, START_MS, START_MS + HOUR_MS);
      writer.write(first, "first");
      run(HOUR_MS);
      Node successor = cluster.addClient();
      var second = successor.grant(0, START_MS + HOUR_MS, START_MS + DAY_MS);
      assertThat(successor.write(second, "second").overlap()).isNull();

      var backdated =
          SignedEntry.sign(
              identity(writer.number), first, first.expiresMs() - 1, Bytes.utf8("late"));
      setFault(4, sending(List.of(backdated.version()), List.of(backdated.encoded())));
      assertThat(cluster.values()).containsExactly("second");
    }

    @Test
    void overlappingGrantsAreReportedToBothWritersAndTheLastWriteStays() {
      Node other = cluster.addClient();
      writer.write(grant, "first");

      assertThat(other.write(other.grant(0), "second").overlap()).isEqualTo(grant);
      run(DAY_MS);
      assertThat(cluster.values()).containsExactly("second");
      assertThat(other.warningKinds()).containsExactly(Metric.GRANT_OVERLAP);
      assertThat(writer.warningKinds()).containsExactly(Metric.RENEWAL_SUPERSEDED);
      assertThat(writer.warnings.getFirst().text()).contains("overlapping grant");
    }

    @Test
    void anEntryEndsWithin48HoursOfItsGrant() {
      writer.write(writer.grant(0, START_MS, START_MS + 20 * HOUR_MS), "a");
      run(55 * HOUR_MS);
      assertThat(cluster.values()).containsExactly("a");
      assertThat(writer.warningKinds()).containsExactly(Metric.GRANT_EXPIRED);

      run(13 * HOUR_MS);
      assertThat(cluster.values()).isEmpty();
      assertThat(writer.warningKinds()).containsExactly(Metric.GRANT_EXPIRED, Metric.ENTRY_LAPSED);
    }
  }

  @Nested
  class Lifetime {
    @Test
    void aRunningWriterKeepsItsEntryAliveAcrossARestartOfItsActor() {
      writer.write(grant, "a");
      cluster.network.relaunch(writer.peer);
      cluster.network.command(writer.peer, new RecordCommand.Start());
      run(5 * DAY_MS);

      assertThat(cluster.values()).containsExactly("a");
      assertThat(writer.warnings).isEmpty();
    }

    @Test
    void aReleasedEntryExpiresAfter48HoursAndFreesTheServers() {
      Node reader = cluster.addClient();
      writer.write(grant, "a");
      cluster.network.command(writer.peer, new RecordCommand.Release(grant.slotId()));
      run(48 * HOUR_MS - MINUTE_MS);
      assertThat(valuesOf(reader.read().entries())).containsExactly("a");

      run(MINUTE_MS);
      assertThat(reader.read().entries()).isEmpty();
      assertThat(cluster.servers).allMatch(server -> server.machine.storedRecords() == 0);
    }

    @Test
    void aTombstoneOutlivesTheValueAndIsNotRenewed() {
      SignedEntry old = writer.write(grant, "a").entry();
      writer.write(grant, "");
      cluster.servers.getFirst().fault = sending(List.of(old.version()), List.of(old.encoded()));
      for (int hour = 0; hour < 50; hour++) {
        assertThat(cluster.values()).doesNotContain("a");
        run(HOUR_MS);
      }

      assertThat(cluster.values()).isEmpty();
      assertThat(writer.renewals.size()).isZero();
    }

    @Test
    void aRenewalDoesNotUndoALaterWriteWithTheSameKey() {
      writer.write(grant, "old");
      setFault(5, RecordCluster.UNSUPPORTED); // an outage, until the entry is due for signing
      run(13 * HOUR_MS);
      var later =
          SignedEntry.sign(
              identity(writer.number), grant, cluster.nowMs() - HOUR_MS, Bytes.utf8("new"));
      cluster.plant(cluster.servers.getFirst(), List.of(later));
      setFault(5, (request, honest) -> honest);
      run(HOUR_MS);

      assertThat(cluster.values()).containsExactly("new");
      assertThat(writer.warningKinds()).endsWith(Metric.RENEWAL_FAILED, Metric.RENEWAL_SUPERSEDED);
    }

    @Test
    void aDelayedRenewalDoesNotRestoreTheValueThatAWriteHasReplaced() {
      writer.write(grant, "old");
      writer.isLookupDelayed = true;
      assertThat(cluster.network.runUntil(() -> !writer.delayedLookups.isEmpty(), 2 * HOUR_MS))
          .isTrue();
      // As if a write had overtaken the renewal in the queue, and the peer had then been suspended.
      writer.renewals.hold(
          SignedEntry.sign(identity(writer.number), grant, cluster.nowMs(), Bytes.utf8("new")), 0);
      run(13 * HOUR_MS);
      writer.isLookupDelayed = false;
      writer.delayedLookups.forEach(Runnable::run);
      run(2 * HOUR_MS);

      assertThat(cluster.values()).containsExactly("new");
    }

    @Test
    void serversKeepARecordWhileAllOfThemAreReplacedAndItsWriterIsGone() {
      var large = new RecordCluster(1, 20);
      Node gone = large.addClient();
      gone.write(gone.grant(0), "a");
      large.network.kill(gone.peer);
      for (int i = 0; i < 20; i++) {
        large.network.runForMs(10 * MINUTE_MS).kill(large.servers.get(i).peer);
        large.addServer(10);
      }

      assertThat(large.values()).containsExactly("a");
    }
  }

  @Nested
  class Clocks {
    @Test
    void aWriterThatIsAheadStoresNothingAndLearnsByHowMuch() {
      writer.clockOffsetMs = HOUR_MS;

      Failed failed = failure(writer.tryWrite(grant, "a"));
      assertThat(failed.problem()).contains("the local clock is 60 min ahead");
      assertThat(failed.isPending()).isFalse();
      assertThat(cluster.values()).isEmpty();
    }

    @Test
    void aReaderThatIsBehindFailsInsteadOfSeeingAnEmptyRecord() {
      writer.write(grant, "a");
      Node reader = cluster.addClient();
      reader.clockOffsetMs = -HOUR_MS;

      assertThat(failure(reader.tryRead()).problem()).contains("the local clock is 60 min behind");
    }

    @Test
    void aMinorityOfServersWithWrongClocksDoesNoHarm() {
      cluster.servers.get(0).clockOffsetMs = 3 * DAY_MS;
      cluster.servers.get(1).clockOffsetMs = -DAY_MS;

      assertThat(writer.write(grant, "a").copies()).isEqualTo(3);
      assertThat(cluster.values()).containsExactly("a");
    }

    @Test
    void anEntryFromTheFutureNeitherShowsNorBlocksItsSlot() {
      var future =
          SignedEntry.sign(identity(writer.number), grant, START_MS + DAY_MS, Bytes.utf8("future"));
      setFault(2, sending(List.of(future.version()), List.of(future.encoded())));

      assertThat(writer.write(grant, "a").entry().timestampMs()).isEqualTo(START_MS);
      assertThat(cluster.values()).containsExactly("a");
    }
  }

  @Nested
  class Reading {
    @Test
    void aReadMergesDivergentServersAndRepairsThem() {
      cluster.plant(cluster.servers.get(0), List.of(entry(NAME, 0, START_MS - 2, "old")));
      cluster.plant(cluster.servers.get(1), List.of(entry(NAME, 0, START_MS - 1, "new")));
      cluster.plant(cluster.servers.get(2), List.of(entry(NAME, 1, START_MS, "other")));
      assertThat(cluster.values()).containsExactly("new", "other");

      run(ROUND_TRIP_MS);
      cluster.servers.subList(1, 5).forEach(server -> cluster.network.kill(server.peer));
      assertThat(cluster.values()).containsExactly("new", "other");
    }

    @Test
    void aFullRecordTakesOneRoundTripFrom20ServersAndIsNotSentAgain() {
      var large = new RecordCluster(1, 20);
      large.servers.forEach(server -> large.plant(server, FULL_RECORD));
      Node reader = large.addClient();

      assertThat(
              roundTripsOf(large, () -> assertThat(reader.read().entries()).isEqualTo(FULL_RECORD)))
          .isEqualTo(1);
      long firstBytes = large.responseBytes;
      assertThat(reader.read().entries()).isEqualTo(FULL_RECORD);
      long secondBytes = large.responseBytes - firstBytes;
      System.out.println("a full record: " + firstBytes + " bytes, then " + secondBytes);
      assertThat(firstBytes).isLessThan(1_600_000);
      assertThat(secondBytes).isLessThan(250_000);
    }

    @Test
    void aFullRecordOnOneServerIsReadAndRepairedInPages() {
      cluster.plant(cluster.servers.getFirst(), FULL_RECORD);

      assertThat(roundTripsOf(cluster, () -> assertThat(cluster.values()).hasSize(256)))
          .isEqualTo(6);
      run(6 * ROUND_TRIP_MS);
      assertThat(cluster.servers).allMatch(server -> server.machine.storedEntries() == 256);
    }

    @Test
    void aReadFailsIfItsOnlyServerStopsBetweenTwoPages() {
      var small = new RecordCluster(1, 1);
      Node server = small.servers.getFirst();
      small.plant(server, FULL_RECORD);
      small.network.after(2 * ROUND_TRIP_MS, () -> small.network.kill(server.peer));

      assertThat(failure(small.addClient().tryRead()).problem()).contains("1 did not respond");
    }

    @Test
    void serversWithoutTheProtocolDoNotCount() {
      setFault(4, RecordCluster.UNSUPPORTED);
      assertThat(writer.write(grant, "a").servers()).isEqualTo(1);
      assertThat(cluster.values()).containsExactly("a");

      setFault(5, RecordCluster.UNSUPPORTED);
      Failed failed = failure(writer.tryWrite(grant, "b"));
      assertThat(failed.isPending()).isFalse();
      assertThat(failed.remedy()).contains("--records");
      assertThat(failure(writer.tryRead()).problem()).contains("5 did not support /kaiku/records");
    }
  }

  @Nested
  class HostileServers {
    @Test
    void oneHonestServerDefeatsFourThatWithholdReplayOrForge() {
      SignedEntry old = writer.write(grant, "old").entry();
      writer.write(grant, "new");
      var forged = SignedEntry.sign(identity(0), grant, cluster.nowMs(), Bytes.utf8("forged"));
      var foreign = entry("another", 0, cluster.nowMs(), "foreign");
      cluster.servers.get(0).fault = sending(List.of(), List.of());
      cluster.servers.get(1).fault = sending(List.of(old.version()), List.of(old.encoded()));
      cluster.servers.get(2).fault = sending(List.of(), List.of(forged.encoded()));
      cluster.servers.get(3).fault = sending(List.of(), List.of(foreign.encoded()));
      Node reader = cluster.addClient();

      assertThat(valuesOf(reader.read().entries())).containsExactly("new");
      assertThat(reader.counts).containsEntry(Metric.RESPONSE_INVALID, 2);
    }

    @Test
    void aReaderDoesNotGoBackEvenIfAllServersDo() {
      SignedEntry old = writer.write(grant, "old").entry();
      writer.write(grant, "new");
      Node reader = cluster.addClient();
      reader.read();
      setFault(5, sending(List.of(old.version()), List.of(old.encoded())));

      assertThat(valuesOf(reader.read().entries())).containsExactly("new");
    }

    @Test
    void listingAnEntryThatDoesNotExistCostsNoRoundTrip() {
      writer.write(grant, "a");
      SignedEntry real = FULL_RECORD.getLast();
      var imaginary = new SlotVersion(3, START_MS, real.version().hash());
      cluster.servers.get(0).fault = sending(List.of(imaginary), List.of());
      cluster.servers.get(1).fault =
          sending(List.of(imaginary), Collections.nCopies(48, real.encoded()));

      assertThat(roundTripsOf(cluster, () -> assertThat(writer.read().responses()).isEqualTo(3)))
          .isEqualTo(1);
    }

    @Test
    void endlessPagesOfExpiredEntriesEndAtTheLimitOfRounds() {
      var imaginary =
          new SlotVersion(3, START_MS + 3 * DAY_MS, FULL_RECORD.getFirst().version().hash());
      setFault(1, sending(List.of(imaginary), Pages.of(FULL_RECORD, 0)));
      run(3 * DAY_MS);

      assertThat(roundTripsOf(cluster, () -> assertThat(writer.read().responses()).isEqualTo(4)))
          .isEqualTo(ReadOperation.MAX_ROUNDS);
    }

    @Test
    void aSilentMinorityCostsTheGracePeriodInsteadOfTheTimeout() {
      setFault(2, RecordCluster.SILENT);
      long expected = 1 + RecordOperation.MIN_GRACE_MS / ROUND_TRIP_MS;

      assertThat(roundTripsOf(cluster, () -> writer.write(grant, "a"))).isEqualTo(expected);
      assertThat(roundTripsOf(cluster, writer::read)).isEqualTo(expected);
    }

    @Test
    void aMajorityThatClaimsANewerEntryWithoutProofDoesNotStopARenewal() {
      writer.write(grant, "a");
      setFault(
          4,
          (request, honest) ->
              new Response(ServerOutcome.SUPERSEDED, honest.clockMs(), List.of(), List.of()));
      run(50 * HOUR_MS);

      assertThat(cluster.values()).containsExactly("a");
    }
  }
}
