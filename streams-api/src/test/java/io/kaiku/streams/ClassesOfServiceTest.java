package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.traffic.Grant;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.node.traffic.ServiceRequest;
import io.kaiku.node.traffic.Usage;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Admission, accounting and rates for circuits and for the application's substreams. */
class ClassesOfServiceTest {
  private static final String ECHO = "/test/echo";
  private static final int BYTES = 300_000;

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  private final List<Usage> reports = new CopyOnWriteArrayList<>();

  @BeforeAll
  static void startSystem() {
    system = ActorSystem.create(Behaviors.empty(), "classes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"kaiku.traffic.rate = 0", "kaiku.traffic.rate = 1 MB"})
  void aSubstreamIsAdmittedAndCountedOffTheEventLoops(String rate) {
    List<Thread> threads = new CopyOnWriteArrayList<>();
    PeerBuilder builder =
        peer()
            .config(rate)
            .admission(
                request -> {
                  threads.add(Thread.currentThread());
                  return Grant.unlimited().withLabel(request.protocol());
                })
            .accounting(
                usage -> {
                  threads.add(Thread.currentThread());
                  reports.add(usage);
                });
    try (Peer server = echoing(builder);
        Peer client = peer().startBlocking()) {
      assertThat(Wait.value(echo(client, server.addresses().getFirst()))).isEqualTo(BYTES);
      assertThat(finalReport())
          .extracting(
              usage -> usage.request().serviceClass(),
              usage -> usage.request().peer(),
              usage -> usage.grant().label(),
              Usage::bytes)
          .containsExactly(ServiceClass.DIRECT, client.id(), ECHO, (long) BYTES);
      assertThat(threads).allMatch(Thread::isVirtual);
    }
  }

  @Test
  void aSubstreamIsResetIfItIsDeniedOrExceedsItsGrant() {
    var grants =
        new ConcurrentLinkedQueue<>(
            List.of(Grant.denied("no"), Grant.unlimited().withBytes(BYTES - 1)));
    try (Peer server = echoing(peer().admission(request -> grants.remove()));
        Peer client = peer().startBlocking()) {
      // The third call of the hook throws.
      for (ErrorCode code :
          List.of(
              ErrorCode.GATED,
              ErrorCode.RESOURCE_LIMIT_EXCEEDED,
              ErrorCode.RESOURCE_LIMIT_EXCEEDED)) {
        assertThatThrownBy(() -> Wait.value(echo(client, server.addresses().getFirst())))
            .hasMessageContaining(code.name());
      }
    }
  }

  @Test
  void aResumableSubstreamIsCountedToo() {
    try (Peer server = peer().accounting(reports::add).startBlocking();
        Peer client = peer().startBlocking()) {
      var unused =
          server.acceptResumable(
              substream -> substream.publisher().subscribe(substream.subscriber()), ECHO);
      PeerSubstream substream =
          Wait.value(
              client.openResumable(
                  Wait.value(client.connect(server.addresses().getFirst())), ECHO));
      Wait.value(
          Source.single(ByteString.fromArray(new byte[BYTES])).via(substream.flow()).run(system));
      assertThat(finalReport().bytes()).isEqualTo(BYTES);
    }
  }

  @Test
  void aCircuitIsAdmittedAndCountedInBothDirections() {
    var allowed = new CompletableFuture<PeerId>();
    PeerBuilder builder =
        peer()
            .relay(true)
            .config(
                "kaiku.relay.serve { max-duration = 0s, max-bytes = 0 }, kaiku.traffic.relayed.rate"
                    + " = 2 MB")
            .admission(
                request ->
                    request.peer().equals(allowed.join())
                        ? Grant.unlimited()
                        : Grant.denied("unknown"))
            .accounting(reports::add);
    try (Peer relay = builder.startBlocking();
        Peer server = echoing(peer().listen().relays(relay.addresses().getFirst().toString()));
        Peer client = peer().listen().startBlocking();
        Peer stranger = peer().listen().startBlocking()) {
      allowed.complete(client.id());
      Wait.until("the server has a reservation", () -> !server.addresses().isEmpty());
      Multiaddr circuit = server.addresses().getFirst();

      assertThatThrownBy(() -> Wait.value(stranger.connect(circuit)))
          .hasMessageContaining("does not permit");
      assertThat(Wait.value(echo(client, circuit))).isEqualTo(BYTES);
      Wait.value(relay.stop());

      Usage usage =
          reports.stream()
              .filter(Usage::isFinal)
              .max(Comparator.comparingLong(Usage::bytes))
              .orElseThrow();
      assertThat(usage.request())
          .extracting(ServiceRequest::serviceClass, ServiceRequest::destination)
          .containsExactly(ServiceClass.RELAYED, Optional.of(server.id()));
      // The circuit also carries the handshake, the framing and other protocols.
      assertThat(usage.bytes()).isBetween(2L * BYTES, 2L * BYTES + 50_000);
    }
  }

  private Usage finalReport() {
    Wait.until("the final report", () -> reports.stream().anyMatch(Usage::isFinal));
    return reports.getLast();
  }

  private static PeerBuilder peer() {
    return Peer.builder()
        .system(system)
        .listen("127.0.0.1:0")
        .config("kaiku.peers.target-degree = 1");
  }

  private static Peer echoing(PeerBuilder builder) {
    Peer peer = builder.startBlocking();
    var unused = peer.handle(ECHO, remote -> Flow.of(ByteString.class));
    return peer;
  }

  private static CompletionStage<Integer> echo(Peer client, Multiaddr server) {
    return Source.single(ByteString.fromArray(new byte[BYTES]))
        .via(client.flow(Wait.value(client.connect(server)), ECHO))
        .runFold(0, (sum, chunk) -> sum + chunk.size(), system);
  }
}
