package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.resume.ResumableStreams;
import io.kaiku.resume.core.ResumeFrame;
import io.kaiku.resume.core.ResumeSession;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.rpc.CallOptions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.BoundedSourceQueue;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.example.unicast.RangePublisher;

class ResumableSubstreamTest {
  private static final String ECHO = "/test/echo";
  private static final String NO_PEER_EXCHANGE = "kaiku.peers.target-degree = 1";

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  private final List<Peer> peers = new ArrayList<>();
  private final Queue<PeerSubstream> accepted = new ConcurrentLinkedQueue<>();

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "resumable");
  }

  @AfterEach
  void stopPeers() {
    peers.stream().map(Peer::stop).toList().forEach(Wait::value);
  }

  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1:0", "/ip4/127.0.0.1/udp/0/quic-v1"})
  void everyByteArrivesOnceAlthoughBothSidesDisconnect(String listen) {
    Peer server = echoServer(builder().listen(listen));
    Peer client = clientOf(server, builder().listen(listen));
    PeerSubstream substream = Wait.value(client.openResumable(server.id(), ECHO));
    byte[] sent = new byte[8 << 20];
    new SplittableRandom(1).nextBytes(sent);
    int step = sent.length / 16;

    ByteString echoed =
        Wait.value(
            Source.single(ByteString.fromArray(sent))
                .via(substream.flow())
                .runFold(
                    ByteString.emptyByteString(),
                    (before, chunk) -> {
                      int part = (before.size() + chunk.size()) / step;
                      if (part > before.size() / step && part < 16) {
                        (part % 2 == 0 ? client : server)
                            .disconnect((part % 2 == 0 ? server : client).id());
                      }
                      return before.concat(chunk);
                    },
                    system));

    assertThat(Arrays.mismatch(echoed.toArray(), sent)).isEqualTo(-1);
    assertThat(Wait.value(substream.closed())).isEqualTo(End.FINISHED);
    assertThat(Wait.value(accepted.remove().closed())).isEqualTo(End.FINISHED);
    assertThat(accepted).isEmpty();
  }

  @Test
  void movesFromARelayToADirectConnection() {
    Peer relay =
        start(
            builder().relay(true).config("kaiku.relay.serve { max-duration = 0s, max-bytes = 0 }"));
    Peer server = echoServer(behind(relay));
    Peer client = relayedClientOf(server);
    Substream substream =
        Wait.value(client.runtime().resumption().streams().open(server.id(), ECHO));
    var echo = new Echo(new PeerSubstream(substream));
    echo.assertEchoes("relayed");
    assertThat(substream.connection().relayed()).isTrue();

    Wait.value(client.connect(server.addresses().getFirst()));

    Wait.until("the substream has moved", () -> !substream.connection().relayed());
    echo.assertEchoes("direct");
    echo.finish();
  }

  @Test
  void doesNotChainLimitedCircuits() {
    Peer relay = start(builder().relay(true));
    String timeout = "kaiku.resume.timeout = 2s";
    Peer server = echoServer(behind(relay).listen().config(timeout));
    Peer client = start(builder().listen().config(timeout));
    Wait.until("the server has a reservation", () -> !server.addresses().isEmpty());
    Wait.value(client.connect(server.addresses().getLast()));
    PeerSubstream substream = Wait.value(client.openResumable(server.id(), ECHO));
    assertThat(substream.limited()).isTrue();

    var unused =
        Source.single(ByteString.fromArray(new byte[1 << 20]))
            .via(substream.flow())
            .runWith(Sink.ignore(), system);

    assertThat(Wait.value(substream.closed()).sentence())
        .contains("could not be resumed within 2000 ms");
  }

  @Test
  void aResetCarriesItsCode() {
    Peer server = echoServer(builder());
    PeerSubstream substream =
        Wait.value(clientOf(server, builder()).openResumable(server.id(), ECHO));
    var code = new ErrorCode(0x10001);

    substream.reset(code);

    Wait.until("the substream is accepted", () -> !accepted.isEmpty());
    assertThat(Wait.value(accepted.remove().closed())).isEqualTo(new End(End.By.PEER, code, ""));
  }

  @Test
  void failsWhenEitherPeerStops() {
    Peer server = echoServer(builder().config("kaiku.node.shutdown.flush-timeout = 100ms"));
    Peer client = clientOf(server, builder().config("kaiku.resume.timeout = 1h"));
    PeerSubstream substream = Wait.value(client.openResumable(server.id(), ECHO));
    new Echo(substream).assertEchoes("hello");

    server.close();

    assertThat(Wait.value(substream.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
    assertThat(Wait.value(accepted.remove().closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
  }

  @Test
  void aStoppingPeerStillResumesWhatItServes() {
    Peer server =
        echoServer(builder().config("kaiku.node.shutdown { flush-timeout = 1m, timeout = 2m }"));
    Peer client = clientOf(server, builder());
    var echo = new Echo(Wait.value(client.openResumable(server.id(), ECHO)));

    var stopped = server.stop();
    client.disconnect(server.id());

    echo.assertEchoes("in time");
    echo.finish();
    Wait.value(stopped);
  }

  @Test
  void aProtocolWithoutAResumableHandlerIsExplained() {
    Peer server = start(builder());
    server.accept(accepted::add, "/test/plain");
    Peer client = clientOf(server, builder());

    assertOpenFails(client, server, "/test/plain", "acceptResumable");
    server.acceptResumable(accepted::add, ECHO);
    assertOpenFails(client, server, "/test/plain", "acceptResumable");
    assertThatThrownBy(() -> server.acceptResumable(accepted::add, ECHO))
        .isInstanceOf(KaikuException.AlreadyServed.class);
    assertThatThrownBy(() -> client.openResumable(server.id(), ""))
        .hasMessageContaining("1 to 1024 bytes");
  }

  @Test
  void onePeerGetsHalfOfTheMemoryUntilItsSubstreamsEnd() {
    Peer server = echoServer(builder().config("kaiku.resume.max-buffered-bytes = 1MiB"));
    Peer greedy = clientOf(server, builder());
    List<Echo> open = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      open.add(new Echo(Wait.value(greedy.openResumable(server.id(), ECHO))));
    }

    assertOpenFails(greedy, server, ECHO, "RESOURCE_LIMIT_EXCEEDED");
    open.add(new Echo(Wait.value(clientOf(server, builder()).openResumable(server.id(), ECHO))));
    open.forEach(Echo::finish);
    Wait.until(
        "the memory is free", () -> server.runtime().resumption().streams().reservedBytes() == 0);
  }

  @Test
  void aStolenIdIsAnsweredLikeAnUnknownOne() {
    Peer server = echoServer(builder());
    Peer owner = clientOf(server, builder());
    Substream substream =
        Wait.value(owner.runtime().resumption().streams().open(server.id(), ECHO));
    Peer thief = clientOf(server, builder());

    for (long id : List.of(substream.id(), substream.id() + 1)) {
      Bytes resume = new ResumeFrame.Resume(id, 1_000, new ResumeFrame.Ack(0, 1_000)).encode();
      ByteString response =
          Wait.value(
              Source.single(ByteString.fromArray(resume.toArray()))
                  .via(thief.flow(server.id(), ResumableStreams.PROTOCOL))
                  .runFold(ByteString.emptyByteString(), ByteString::concat, system));
      assertThat(response.toArray())
          .isEqualTo(new ResumeFrame.Reset(ResumeSession.UNKNOWN).encode().toArray());
    }

    var echo = new Echo(new PeerSubstream(substream));
    echo.assertEchoes("still mine");
    echo.finish();
  }

  interface Numbers {
    java.util.concurrent.Flow.Publisher<Integer> count(int elements);
  }

  @Test
  void aServerWithoutResumableCallsGetsPlainOnes() {
    Peer server = start(builder());
    Numbers numbers = numbersOf(server, clientOf(server, builder()));

    assertThat(
            Wait.value(
                Source.fromPublisher(FlowAdapters.toPublisher(numbers.count(2)))
                    .runWith(Sink.seq(), system)))
        .containsExactly(0, 1);
    assertThat(server.runtime().resumption().streams().owners()).isEmpty();
  }

  /** The stream is larger than the buffers, so it is still being sent at the first disconnect. */
  @Test
  void aResumableCallOutlivesItsConnection() {
    Peer server = start(builder().config("kaiku.services.resumable = on"));
    Peer client = clientOf(server, builder());
    Numbers numbers = numbersOf(server, client);
    int count = 60_000;

    List<Integer> received =
        Wait.value(
            Source.fromPublisher(FlowAdapters.toPublisher(numbers.count(count)))
                .map(
                    number -> {
                      if (number % 30_000 == 0) {
                        client.disconnect(server.id());
                      }
                      return number;
                    })
                .runWith(Sink.seq(), system));

    assertThat(received).isEqualTo(IntStream.range(0, count).boxed().toList());
  }

  private static Numbers numbersOf(Peer server, Peer client) {
    var unused =
        EventBus.of(server)
            .rpc()
            .serve(
                Numbers.class,
                elements -> FlowAdapters.toFlowPublisher(new RangePublisher(0, elements)));
    return EventBus.of(client)
        .rpc()
        .service(Numbers.class)
        .client(CallOptions.defaults().withResumable(true));
  }

  /** The client's side of an echo. */
  private static final class Echo {
    private final PeerSubstream substream;
    private final BoundedSourceQueue<ByteString> input;
    private volatile ByteString output = ByteString.emptyByteString();

    Echo(PeerSubstream substream) {
      this.substream = substream;
      this.input =
          Source.<ByteString>queue(1)
              .via(substream.flow())
              .to(Sink.foreach(this::append))
              .run(system);
    }

    private synchronized void append(ByteString chunk) {
      output = output.concat(chunk);
    }

    void assertEchoes(String text) {
      String expected = output.utf8String() + text;
      var unused = input.offer(ByteString.fromString(text));
      Wait.until("the echo has arrived", () -> output.utf8String().equals(expected));
    }

    void finish() {
      input.complete();
      assertThat(Wait.value(substream.closed())).isEqualTo(End.FINISHED);
    }
  }

  private static void assertOpenFails(Peer client, Peer server, String protocol, String message) {
    assertThatThrownBy(() -> Wait.value(client.openResumable(server.id(), protocol)))
        .cause()
        .isInstanceOf(KaikuException.SubstreamFailed.class)
        .hasMessageContaining(message);
  }

  private static PeerBuilder builder() {
    return Peer.builder().system(system).listen("127.0.0.1:0");
  }

  private static PeerBuilder behind(Peer relay) {
    return builder().relays(relay.addresses().getFirst().toString()).config(NO_PEER_EXCHANGE);
  }

  private Peer start(PeerBuilder builder) {
    Peer peer = builder.startBlocking();
    peers.add(peer);
    return peer;
  }

  private Peer echoServer(PeerBuilder builder) {
    Peer server = start(builder);
    server.acceptResumable(
        substream -> {
          accepted.add(substream);
          substream.flow().join(Flow.of(ByteString.class)).run(system);
        },
        ECHO);
    return server;
  }

  private Peer clientOf(Peer server, PeerBuilder builder) {
    Peer client = start(builder);
    Wait.value(client.connect(server.addresses().getFirst()));
    return client;
  }

  private Peer relayedClientOf(Peer server) {
    Peer client = start(builder().listen().config(NO_PEER_EXCHANGE));
    Wait.until("the server has a reservation", () -> !server.reach().relays().isEmpty());
    Wait.value(client.connect(server.addresses().getLast()));
    return client;
  }
}
