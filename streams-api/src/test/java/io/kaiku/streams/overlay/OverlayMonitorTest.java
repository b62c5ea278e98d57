package io.kaiku.streams.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Four peers in a line, each connected only to its neighbours. The first one watches. */
@Tag("system")
class OverlayMonitorTest {
  private static final String TOPIC = "orders";

  private final Queue<Received> atLastPeer = new ConcurrentLinkedQueue<>();
  private final AtomicReference<Overlay> latest = new AtomicReference<>();
  private ActorSystem<Void> system;
  private List<Peer> line;

  @BeforeEach
  void start() {
    system = ActorSystem.create(Behaviors.empty(), "overlay");
    line = new ArrayList<>();
    for (String name : List.of("eu-1", "eu-2", "us-1", "ap-1")) {
      Peer peer = start(name, "");
      if (!line.isEmpty()) {
        Wait.value(peer.connect(line.getLast().addresses().getFirst()));
      }
      line.add(peer);
    }
  }

  @AfterEach
  void stop() {
    line.forEach(Peer::close);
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
  void watcherSeesEveryMemberAndNothingIsSentBeforeIt() {
    Queue<Received> sent = subscribeToOverlayTopic(line.get(1));
    subscribeAll();
    Wait.until("events reach the last peer", () -> publish() && !atLastPeer.isEmpty());
    assertThat(sent).isEmpty();

    line.getFirst().overlay().watch(latest::set);
    Overlay overlay =
        until("all report", snapshot -> snapshot.peers().size() == 4 && allReport(snapshot));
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

    overlay =
        until(
            "a round-trip time is reported",
            snapshot -> member(snapshot, 3).connections().getFirst().rttMs() != null);
    Overlay.Link link = member(overlay, 3).connections().getFirst();
    assertThat(link.peer()).isEqualTo(id(2));
    assertThat(link.outbound()).isTrue();
    assertThat(link.transport()).isEqualTo("tcp");
    assertThat(link.rttMs()).isBetween(0.0, 1_000.0);
    assertThat(link.bytesIn()).isPositive();
    assertThat(link.bytesOut()).isPositive();
  }

  /** A slow machine may publish the first reports, until the routes exist. */
  @Test
  void reportsBypassTheTopic() {
    Queue<Received> onTopic = subscribeToOverlayTopic(line.getFirst());
    Set<Long> arrived = ConcurrentHashMap.newKeySet();
    line.getFirst()
        .overlay()
        .watchWithReportTimes((overlay, times) -> arrived.add(times.getOrDefault(id(3), 0L)));

    Wait.until(
        "more reports have arrived than were published",
        () -> arrived.size() > 2 + reporters(onTopic).filter(id(3)::equals).count());
  }

  @Test
  void aWatcherWithoutRoutesFindsTheReportsOnTheTopic() {
    Peer older = start("us-2", "kaiku.streams.overlay = off");
    Wait.value(older.connect(line.getLast().addresses().getFirst()));
    List<String> members = line.stream().map(peer -> peer.id().toString()).toList();
    line.add(older);
    Queue<Received> onTopic = subscribeToOverlayTopic(older);

    Wait.until(
        "all members publish reports",
        () -> {
          Wait.value(older.topic("kaiku.overlay").publish(Bytes.fromHex("00")));
          return reporters(onTopic).toList().containsAll(members);
        });
  }

  private static Queue<Received> subscribeToOverlayTopic(Peer peer) {
    Queue<Received> received = new ConcurrentLinkedQueue<>();
    peer.topic("kaiku.overlay")
        .subscribe(Buffer.of(Overflow.DROP_OLDEST), CallbackSubscriber.into(received));
    return received;
  }

  /** Returns the author of each status report among the messages of the overlay topic. */
  private static Stream<String> reporters(Queue<Received> onTopic) {
    return onTopic.stream()
        .flatMap(
            received ->
                received instanceof TopicMessage message && message.data().size() > 1
                    ? message.author().map(Object::toString).stream()
                    : Stream.empty());
  }

  @Test
  void tracesThePathOfEvents() {
    subscribeAll();
    line.getFirst().overlay().watch(latest::set);
    until("all report", snapshot -> snapshot.peers().size() == 4 && allReport(snapshot));
    Overlay overlay =
        until(
            "events are delivered",
            snapshot ->
                publish() && snapshot.deliveredPercent() != null && snapshot.p99Ms() != null);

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

  /** Of consecutive events, sampling alone would trace only the first. */
  @Test
  void tracesEveryEventOfPublishTraced() {
    subscribeAll();
    line.getFirst().overlay().watch(latest::set);
    until("all report", snapshot -> snapshot.peers().size() == 4 && allReport(snapshot));
    List<String> requested = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      var result = line.getFirst().topic(TOPIC).publishTraced(Bytes.utf8("an order"));
      requested.add(Wait.value(result).id().hex());
    }

    until(
        "all paths are traced",
        snapshot ->
            snapshot.events().stream()
                .filter(event -> event.arrivals().size() == 3)
                .map(Overlay.Event::id)
                .toList()
                .containsAll(requested));
  }

  @Test
  void reportsMissedEventsAndDepartures() {
    line.forEach(peer -> peer.topic(TOPIC).join());
    Subscription slow =
        line.getLast()
            .topic(TOPIC)
            .subscribe(
                Buffer.of(Overflow.DROP_NEWEST).withEvents(5),
                new CallbackSubscriber<>(0, received -> {}));
    line.getFirst().overlay().watch(latest::set);
    until("all report", snapshot -> snapshot.peers().size() == 4 && allReport(snapshot));
    Overlay overlay = until("some are missed", snapshot -> publish() && snapshot.missed() > 0);
    assertThat(overlay.notes())
        .anySatisfy(
            note -> {
              assertThat(note.kind()).isEqualTo("missed");
              assertThat(note.peer()).isEqualTo(id(3));
              assertThat(note.text()).matches("ap-1 missed \\d+ events? of " + TOPIC);
            });
    assertThat(member(overlay, 3).topics().getFirst().missed()).isPositive();

    slow.close();
    line.removeLast().close();
    overlay = until("the last peer has left", snapshot -> snapshot.peers().size() == 3);
    assertThat(overlay.notes().getFirst().text()).isEqualTo("ap-1 left");
  }

  @Test
  void silentPeerIsDescribedByItsNeighbours() {
    Peer silent = start("us-2", "kaiku.streams.overlay = off");
    line.add(silent);
    Wait.value(silent.connect(line.get(2).addresses().getFirst()));
    silent.topic(TOPIC).join();
    line.get(2).topic(TOPIC).join();
    line.getFirst().overlay().watch(latest::set);
    Overlay overlay =
        until(
            "the silent peer is listed",
            snapshot -> snapshot.peers().size() == 5 && !member(snapshot, 4).topics().isEmpty());
    Overlay.Member member = member(overlay, 4);
    assertThat(member.reports()).isFalse();
    assertThat(member.name()).isEqualTo(id(4).substring(id(4).length() - 8));
    assertThat(member.connections()).extracting(Overlay.Link::peer).containsExactly(id(2));
    assertThat(member.connections().getFirst().outbound()).isTrue();
    assertThat(member.topics().getFirst().mesh()).containsExactly(id(2));
    assertThatThrownBy(() -> silent.overlay().watch(latest::set))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("kaiku.streams.overlay");
  }

  private void subscribeAll() {
    line.forEach(peer -> peer.topic(TOPIC).join());
    line.getLast()
        .topic(TOPIC)
        .subscribe(Buffer.of(Overflow.DROP_OLDEST), CallbackSubscriber.into(atLastPeer));
  }

  /** Publishes an event at the first peer. */
  private boolean publish() {
    Wait.value(line.getFirst().topic(TOPIC).publish(Bytes.utf8("an order")));
    return true;
  }

  private Overlay until(String description, Predicate<Overlay> condition) {
    Wait.until(description, () -> latest.get() != null && condition.test(latest.get()));
    return latest.get();
  }

  private static boolean allReport(Overlay overlay) {
    return overlay.peers().stream().allMatch(Overlay.Member::reports);
  }

  private String id(int peer) {
    return line.get(peer).id().toString();
  }

  private Overlay.Member member(Overlay overlay, int peer) {
    return overlay.peers().stream().filter(one -> one.id().equals(id(peer))).findFirst().get();
  }
}
