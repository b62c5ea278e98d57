package io.kaiku.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Version;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Replica;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Leaders, owners of keys and guarded tables, on real buses. */
class OwnersTest {
  @AutoClose private final TestNetwork network = new TestNetwork();
  private final BlockingQueue<String> steps = new LinkedBlockingQueue<>();
  private final Map<String, Term> terms = new ConcurrentHashMap<>();

  private Owner lead(String bus, Scope scope) {
    return network
        .bus(bus)
        .lead(
            "report",
            scope,
            term -> {
              terms.put(bus, term);
              steps.add(bus + " leads");
              term.awaitEnd();
              steps.add(bus + " stops");
            });
  }

  private void expect(String... expected) {
    Wait.until("the steps have been taken", () -> steps.size() >= expected.length);
    List<String> taken = new ArrayList<>();
    steps.drainTo(taken);
    assertThat(taken).containsExactly(expected);
  }

  @Test
  void aLeaderStopsBeforeItsSuccessorStartsWithAHigherToken() {
    network.keepOrdered();
    Owner first = lead("a", Scope.network());
    expect("a leads");
    Owner second = lead("b", Scope.network());
    Wait.value(second.ready());

    network.stop("a");

    Wait.until(
        "the successor leads",
        () -> second.termOf("any key").isPresent() && terms.containsKey("b"));
    assertThat(steps).containsSubsequence("a stops", "b leads");
    assertThat(first.terms()).isEmpty();
    assertThat(terms.get("a").isValid()).isFalse();
    assertThat(terms.get("b").token()).isGreaterThan(terms.get("a").token());
  }

  /** Reported as kubernetes/kubernetes 23731. */
  @Test
  void aLeaderThatIsCutOffStopsFirstAndCannotWrite() {
    Table<String> reports = network.table("a", "reports", Codec.utf8());
    lead("a", Scope.network());
    expect("a leads");
    Table<String> guarded = reports.guardedBy(terms.get("a"));
    Wait.value(guarded.put("today", "a"));
    network.partition("a");

    lead("b", Scope.network());

    expect("a stops", "b leads");
    assertThat(Wait.failure(guarded.put("today", "late")))
        .isInstanceOf(DurableException.NotStored.class)
        .hasMessageContaining("has ended");
    assertThat(Wait.failure(guarded.get("today"))).hasMessageContaining("has ended");
    network.heal();
    network.moveOwnership("report", "a");
    expect("b stops", "a leads");
  }

  /** Reported as cilium/cilium 42920, where a blocked shutdown kept the other work running. */
  @Test
  void workThatDoesNotReturnDelaysNoOtherHandOver() {
    network.keepOrdered();
    var blocked = new CompletableFuture<Void>();
    Owner stuck = network.bus("a").lead("stuck", term -> blocked.join());
    Wait.until("it leads", () -> !stuck.terms().isEmpty());
    Owner first = lead("a", Scope.network());
    expect("a leads");
    Wait.value(lead("b", Scope.network()).ready());

    CompletionStage<Done> stopping = stuck.stop();
    Wait.value(first.stop());

    expect("a stops", "b leads");
    assertThat(stuck.terms()).isEmpty();
    assertThat(stopping).isNotDone();
    blocked.complete(null);
    Wait.value(stopping);
  }

  @Test
  void aTableIgnoresATermOnceItHasSeenALaterToken() {
    Table<Integer> table = network.table("a", "sums", Codec.json(Integer.class));
    lead("a", Scope.network());
    expect("a leads");
    Table<Integer> guarded = table.guardedBy(terms.get("a"));
    Version version = Wait.value(guarded.put("sum", 1));
    assertThat(Wait.value(guarded.list("", "", 10)))
        .singleElement()
        .returns(Map.of("content-type", "application/json"), Row::headers);

    // This is what the first read of a successor writes, while the leader believes that it leads.
    Fence later = Fence.of(OwnedName.TOPIC, "leader/report", 0, terms.get("a").token() + 1);
    Wait.value(
        network
            .bus("b")
            .topic("sums", Codec.utf8())
            .durable()
            .publish(
                "",
                Meta.key("any")
                    .header(Fence.HEADER, later.toString())
                    .header("kaiku-if", "never")));

    assertThat(Wait.failure(guarded.put("sum", 2))).hasMessageContaining("has ended");
    assertThat(Wait.failure(guarded.delete("sum"))).hasMessageContaining("has ended");
    assertThat(Wait.failure(guarded.update("sum", 0, sum -> sum + 1)))
        .hasMessageContaining("has ended");
    assertThat(Wait.failure(guarded.update("new", 0, sum -> sum + 1)))
        .hasMessageContaining("has ended");
    assertThat(Wait.value(guarded.replace("sum", version, 2))).isEmpty();
    assertThat(Wait.value(table.list("", "", 10))).map(Row::value).containsExactly(1);
  }

  @Test
  void workThatThrowsRunsAgainAndWorkMayCloseItsOwner() {
    network.keepOrdered();
    var owner = new CompletableFuture<Owner>();
    var attempts = new AtomicInteger();

    owner.complete(
        network
            .bus("a")
            .lead(
                "report",
                term -> {
                  if (attempts.incrementAndGet() == 1) {
                    throw new IOException("planted");
                  }
                  owner.join().close();
                }));

    Wait.value(owner.join().ended());
    assertThat(attempts).hasValue(2);
  }

  @Test
  void aNewOwnerTakesOnlyItsShareOfTheKeys() {
    network.keepOrdered();
    List<Owner> owners =
        new ArrayList<>(
            Stream.of("a", "b", "c")
                .map(bus -> network.bus(bus).ownKeys("shards", term -> {}))
                .toList());
    Wait.until(
        "three share the keys",
        () ->
            owners.stream().allMatch(owner -> owner.terms().size() >= 21)
                && owners.stream().mapToInt(owner -> owner.terms().size()).sum() == 64);
    List<Term> before = owners.stream().flatMap(owner -> owner.terms().stream()).toList();

    owners.add(network.bus("d").ownKeys("shards", term -> {}));

    Wait.until(
        "four share the keys", () -> owners.stream().allMatch(owner -> owner.terms().size() == 16));
    assertThat(before).filteredOn(Term::isValid).hasSizeBetween(32, 48);
    assertThat(owners)
        .flatMap(owner -> owner.termOf("tea").stream().toList())
        .singleElement()
        .matches(term -> term.covers("tea"));
  }

  @Test
  void keepersInSitesNeedAScope() {
    for (String site : List.of("eu", "us")) {
      network.start("keeper-" + site, builder -> builder.dataCentre(site).keepOrdered());
      network.start(site, builder -> builder.dataCentre(site));
    }

    Owner unscoped = lead("us", Scope.network());
    assertThat(Wait.failure(unscoped.ready()))
        .isInstanceOf(DurableException.Refused.class)
        .hasMessageContaining("Scope.decidedIn(\"eu\")");
    assertThat(Wait.failure(unscoped.ended())).hasMessageContaining("needs a scope");

    try (Owner remote = lead("us", Scope.decidedIn("eu"))) {
      expect("us leads");
      assertThat(remote.terms()).hasSize(1);
    }
    expect("us stops");
    lead("us", Scope.eachSite());
    expect("us leads");
    lead("eu", Scope.eachSite());
    expect("eu leads");
  }

  @Test
  void aCandidateNamesTheMissingKeepersAndLeadsOnceTheyRun() {
    Owner early = lead("a", Scope.network());

    assertThat(Wait.failure(early.ready()))
        .isInstanceOf(DurableException.class)
        .hasMessageContaining("keeper");
    network.keepOrdered();

    expect("a leads");
    assertThatThrownBy(() -> network.bus("a").lead("", term -> {}))
        .hasMessageContaining("not a valid name");
    assertThatThrownBy(() -> lead("a", Scope.eachSite())).hasMessageContaining("no data centre");
  }

  @Test
  void replicasAreReportedAsTheyJoinFailAndLeave() {
    Replicas seen = network.bus("shop").replicas("billing");
    JavaFlowSupport.Source.fromPublisher(seen.changes())
        .runForeach(
            replica -> steps.add(replica.state() + " " + replica.dataCentre()),
            network.bus("shop").peer().system());

    network.start("a", builder -> builder.dataCentre("eu")).replicas("billing").join();
    expect("REACHABLE eu");
    network
        .start("b", builder -> builder.dataCentre("us"))
        .requests("billing", Codec.utf8(), Codec.utf8())
        .respond(Request::value);
    expect("REACHABLE us");
    network.partition("b");
    expect("UNREACHABLE us");
    assertThat(seen.reachable()).map(Replica::id).containsExactly(network.bus("a").id());
    network.heal();
    expect("REACHABLE us");
    network.stop("a");
    expect("LEFT eu");
    network.kill("b");
    Wait.until("no replica is reachable", () -> seen.reachable().isEmpty());
  }
}
