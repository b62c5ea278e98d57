package io.kaiku.lab.bench.cluster;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.SequenceChecker;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.rpc.RequestTopic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * One bus of the cluster, with default settings. It provides a service, and subscribes and
 * publishes to a topic that all members share. Thread-safe.
 */
final class ClusterMember implements AutoCloseable {
  private static final int EVENT_BYTES = 128;
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(60);

  private final int index;
  private final EventBus bus;
  private final EventTopic<Bytes> topic;
  private final RequestTopic<Bytes, Bytes> service;

  /** The events that have arrived, by the index of their publisher. */
  private final List<SequenceChecker> received;

  private final AtomicInteger connectedPeers = new AtomicInteger();
  private long published;
  private volatile long reportingMembers;

  /**
   * Starts a bus.
   *
   * @param size the number of members of the cluster
   * @param seed the address of the seed, or empty if this member is the seed
   */
  ClusterMember(ActorSystem<?> system, int index, int size, String dataCentre, String seed) {
    this.index = index;
    this.received = Stream.generate(SequenceChecker::new).limit(size).toList();
    var builder = EventBus.builder().dataCentre(dataCentre).listen(CommandPeer.LOOPBACK);
    builder.peer().system(system);
    this.bus = (seed.isEmpty() ? builder : builder.seeds(seed)).startBlocking();
    this.topic = bus.topic("cluster", Codec.bytes());
    this.service = bus.requests("echo", Codec.bytes(), Codec.bytes());
    var unusedListener =
        bus.peer()
            .onPeers(
                change ->
                    connectedPeers.addAndGet(change instanceof PeerChange.Connected ? 1 : -1));
    var unusedResponder = service.respond(request -> request.value());
    var unusedSubscription = topic.subscribe(event -> onEvent(event.value()));
  }

  /** Waits until this member has joined the topic, and is therefore due all later events. */
  void awaitSubscription() {
    var unused = topic.ready().toCompletableFuture().join();
  }

  String address() {
    return PerfPeers.address(bus.peer());
  }

  /**
   * Publishes the next event. A failure is logged, and the subscribers count the event as missed.
   */
  void publish() {
    var payload = ByteBuffer.allocate(EVENT_BYTES).putInt(index).putLong(++published);
    var unused = topic.publish(Bytes.wrap(payload.array()));
  }

  private synchronized void onEvent(Bytes payload) {
    received.get(payload.beInt(0)).record(payload.beLong(Integer.BYTES));
  }

  /** Returns the faults so far, given the number of events that each member has published. */
  synchronized DeliveryFaults faults(List<Long> expected) {
    return IntStream.range(0, received.size())
        .mapToObj(publisher -> received.get(publisher).faults(expected.get(publisher)))
        .reduce(DeliveryFaults.NONE, DeliveryFaults::plus);
  }

  /** Watches the network from now on, as the web console does. */
  void watch() {
    var unused =
        bus.peer()
            .overlay()
            .watch(
                overlay ->
                    reportingMembers =
                        overlay.peers().stream().filter(Overlay.Member::reports).count());
  }

  /** Returns the number of members that report in the latest snapshot of {@link #watch}. */
  long reportingMembers() {
    return reportingMembers;
  }

  /** Calls every provider in this member's directory, and returns how many have responded. */
  int callAll() {
    return service
        .requestAll(Bytes.EMPTY, CALL_TIMEOUT)
        .toCompletableFuture()
        .join()
        .values()
        .size();
  }

  /** Returns the number of connected peers, and the totals of what this member has sent. */
  JsonFields sample() {
    var sample =
        JsonFields.document()
            .put("index", index)
            .put("published", published)
            .put("connections", connectedPeers.get());
    for (Purpose purpose : Purpose.values()) {
      sample.put(
          purpose.key(),
          JsonFields.document()
              .put("messages", purpose.messages(bus.peer().id()))
              .put("bytes", purpose.bytes(bus.peer().id())));
    }
    return sample;
  }

  @Override
  public void close() {
    bus.close();
  }
}
