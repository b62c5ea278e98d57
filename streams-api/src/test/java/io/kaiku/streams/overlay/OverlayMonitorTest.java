package io.kaiku.streams.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.Poll;
import io.kaiku.streams.testing.QueueingSubscriber;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Four peers in a row, each connected to the next only; the first one watches. */
class OverlayMonitorTest {
  private static final String TOPIC = "orders";

  private final Queue<Received> atTheEnd = new ConcurrentLinkedQueue<>();
  private final AtomicReference<Overlay> seen = new AtomicReference<>();
  private ActorSystem<Void> system;
  private List<Peer> row;

  @BeforeEach
  void start() {
    system = ActorSystem.create(Behaviors.empty(), "overlay");
    row = new ArrayList<>();
    for (String name : List.of("eu-1", "eu-2", "us-1", "ap-1")) {
      Peer peer = start(name, "");
      if (!row.isEmpty()) {
        Poll.done(peer.connect(row.getLast().addresses().getFirst()));
      }
      row.add(peer);
    }
  }

  @AfterEach
  void stop() {
    row.forEach(Peer::close);
    system.terminate();
  }

  private Peer start(String name, String settings) {
    return Peer.builder()
        .name(name)
        .dataCentre(name.substring(0, 2))
        .listen("127.0.0.1:0")
        .config("kaiku.peers.target-degree = 1\n" + settings)
        .system(system)
        .startBlocking();
  }

  @Test
  void showsEveryMemberToWhoWatchesAndSendsNothingBefore() {
    Queue<Received> sent = new ConcurrentLinkedQueue<>();
    row.get(1)
        .topic("kaiku.overlay")
        .subscribe(Buffer.of(Overflow.DROP_OLDEST), new QueueingSubscriber<>(sent));
    subscribeAll();
    Poll.until("the last has heard of the first", () -> publish() && !atTheEnd.isEmpty());
    assertThat(sent).isEmpty();

    row.getFirst().overlay().watch(seen::set);
    Overlay overlay = until("all report", now -> now.peers().size() == 4 && allReport(now));
    assertThat(sent).isNotEmpty();
    assertThat(overlay.self()).isEqualTo(id(0));
    Overlay.Member last = member(overlay, 3);
    assertThat(last.name()).isEqualTo("ap-1");
    assertThat(last.dataCentre()).isEqualTo("ap");
    assertThat(last.version()).startsWith("kaiku/");
    assertThat(last.addresses()).isNotEmpty().allMatch(address -> address.startsWith("/ip4/"));
    assertThat(last.protocols()).contains("/meshsub/1.1.0");
    assertThat(last.topics()).extracting(Overlay.Membership::name).containsExactly(TOPIC);
    assertThat(last.topics().getFirst().mesh()).containsExactly(id(2));
    assertThat(last.connections()).hasSize(1);

    overlay = until("a round trip", now -> member(now, 3).connections().getFirst().rttMs() != null);
    Overlay.Link link = member(overlay, 3).connections().getFirst();
    assertThat(link.peer()).isEqualTo(id(2));
    assertThat(link.outbound()).isTrue();
    assertThat(link.transport()).isEqualTo("tcp");
    assertThat(link.rttMs()).isBetween(0.0, 1_000.0);
    assertThat(link.bytesIn()).isPositive();
    assertThat(link.bytesOut()).isPositive();
  }

  @Test
  void followsEventsOnTheirWay() {
    subscribeAll();
    row.getFirst().overlay().watch(seen::set);
    until("all report", now -> now.peers().size() == 4 && allReport(now));
    Overlay overlay =
        until(
            "events are delivered",
            now -> publish() && now.deliveredPercent() != null && now.p99Ms() != null);

    assertThat(overlay.deliveredPercent()).isEqualTo(100.0);
    assertThat(overlay.p99Ms()).isBetween(0.0, 10_000.0);
    assertThat(overlay.missed()).isZero();
    Overlay.Event event =
        overlay.events().stream().filter(one -> one.arrivals().size() == 3).findFirst().get();
    assertThat(event.publisher()).isEqualTo(id(0));
    assertThat(event.topic()).isEqualTo(TOPIC);
    assertThat(event.arrivals())
        .extracting(Overlay.Arrival::peer, Overlay.Arrival::via)
        .containsExactlyInAnyOrder(tuple(id(1), id(0)), tuple(id(2), id(1)), tuple(id(3), id(2)));
    Overlay.Topic topic = overlay.topics().getFirst();
    assertThat(topic.name()).isEqualTo(TOPIC);
    assertThat(topic.peers()).isEqualTo(4);
    assertThat(topic.received()).isGreaterThanOrEqualTo(topic.published());
  }

  /** One after the other, of which the publisher would choose the first only. */
  @Test
  void followsEachEventOfWhichItIsWished() {
    subscribeAll();
    row.getFirst().overlay().watch(seen::set);
    until("all report", now -> now.peers().size() == 4 && allReport(now));
    List<String> wished = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      var handed = row.getFirst().topic(TOPIC).publishTraced(Bytes.utf8("an order"));
      wished.add(Poll.done(handed).id().hex());
    }

    until(
        "their ways",
        now ->
            now.events().stream()
                .filter(event -> event.arrivals().size() == 3)
                .map(Overlay.Event::id)
                .toList()
                .containsAll(wished));
  }

  @Test
  void tellsWhatASlowSubscriberMissesAndWhoComesAndGoes() {
    row.forEach(peer -> peer.topic(TOPIC).join());
    Subscription slow =
        row.getLast()
            .topic(TOPIC)
            .subscribe(Buffer.of(Overflow.DROP_NEWEST).withEvents(5), new Stalled());
    row.getFirst().overlay().watch(seen::set);
    until("all report", now -> now.peers().size() == 4 && allReport(now));
    Overlay overlay = until("some are missed", now -> publish() && now.missed() > 0);
    assertThat(overlay.notes())
        .anySatisfy(
            note -> {
              assertThat(note.kind()).isEqualTo("missed");
              assertThat(note.peer()).isEqualTo(id(3));
              assertThat(note.text()).matches("ap-1 missed \\d+ events? of " + TOPIC);
            });
    assertThat(member(overlay, 3).topics().getFirst().missed()).isPositive();

    slow.close();
    row.removeLast().close();
    overlay = until("it is gone", now -> now.peers().size() == 3);
    assertThat(overlay.notes().getFirst().text()).isEqualTo("ap-1 left");
  }

  @Test
  void whoDoesNotReportIsSeenByOthers() {
    Peer silent = start("us-2", "kaiku.streams.overlay = off");
    row.add(silent);
    Poll.done(silent.connect(row.get(2).addresses().getFirst()));
    silent.topic(TOPIC).join();
    row.get(2).topic(TOPIC).join();
    row.getFirst().overlay().watch(seen::set);
    Overlay overlay =
        until("it is there", now -> now.peers().size() == 5 && !member(now, 4).topics().isEmpty());
    Overlay.Member member = member(overlay, 4);
    assertThat(member.reports()).isFalse();
    assertThat(member.name()).isEqualTo(id(4).substring(id(4).length() - 8));
    assertThat(member.connections()).extracting(Overlay.Link::peer).containsExactly(id(2));
    assertThat(member.connections().getFirst().outbound()).isTrue();
    assertThat(member.topics().getFirst().mesh()).containsExactly(id(2));
    assertThatThrownBy(() -> silent.overlay().watch(seen::set))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("kaiku.streams.overlay");
  }

  private void subscribeAll() {
    row.forEach(peer -> peer.topic(TOPIC).join());
    row.getLast()
        .topic(TOPIC)
        .subscribe(Buffer.of(Overflow.DROP_OLDEST), new QueueingSubscriber<>(atTheEnd));
  }

  /** Publishes an event at the first peer. */
  private boolean publish() {
    Poll.done(row.getFirst().topic(TOPIC).publish(Bytes.utf8("an order")));
    return true;
  }

  private Overlay until(String what, Predicate<Overlay> condition) {
    Poll.until(what, () -> seen.get() != null && condition.test(seen.get()));
    return seen.get();
  }

  private static boolean allReport(Overlay overlay) {
    return overlay.peers().stream().allMatch(Overlay.Member::reports);
  }

  private String id(int peer) {
    return row.get(peer).id().toString();
  }

  private Overlay.Member member(Overlay overlay, int peer) {
    return overlay.peers().stream().filter(one -> one.id().equals(id(peer))).findFirst().get();
  }

  /** Takes nothing. */
  private static final class Stalled implements Flow.Subscriber<Received> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {}

    @Override
    public void onNext(Received received) {}

    @Override
    public void onError(Throwable cause) {}

    @Override
    public void onComplete() {}
  }
}
