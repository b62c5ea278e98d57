package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.streams.topic.TopicRules;
import java.lang.ref.WeakReference;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.assertj.core.api.ThrowableAssert;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Complete peers over TCP, in one ActorSystem. */
@ResourceLock(CapturedLog.LOCK)
class PeerTest {

  private static ActorSystem<Void> system;
  private static Peer alice;
  private static Peer bob;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "peers");
    alice = peer();
    bob = peer();
    Wait.value(alice.connect(bob.addresses().getFirst()));
  }

  @AfterAll
  static void stop() {
    alice.close();
    bob.close();
    system.terminate();
  }

  private static Peer peer() {
    return Peer.builder().system(system).listen("127.0.0.1:0").startBlocking();
  }

  @Test
  void flowEchoesSeveralMegabytes() {
    bob.handle("/test/echo", peer -> Flow.of(ByteString.class));
    byte[] sent = new byte[3 << 20];
    new SplittableRandom(7).nextBytes(sent);

    ByteString echoed =
        Wait.value(
            Source.single(ByteString.fromArray(sent))
                .via(alice.flow(bob.id(), "/test/echo"))
                .runFold(ByteString.emptyByteString(), ByteString::concat, system));

    assertThat(echoed.toArray()).isEqualTo(sent);
  }

  /** Blocks more streams than any thread pool has threads. */
  @Test
  void streamsMayBlock() {
    try (Peer server = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      CountDownLatch released = new CountDownLatch(1);
      server.handle("/test/echo", peer -> Flow.of(ByteString.class));
      server.handle(
          "/test/blocks",
          peer ->
              Flow.of(ByteString.class)
                  .map(
                      chunk -> {
                        released.await();
                        return chunk;
                      }));
      Wait.value(alice.connect(server.addresses().getFirst()));
      List<CompletionStage<ByteString>> blocked =
          IntStream.range(0, 100).mapToObj(i -> call(server, "/test/blocks")).toList();
      assertThat(Wait.value(call(server, "/test/echo")).utf8String()).isEqualTo("hello");
      released.countDown();
      blocked.forEach(answer -> assertThat(Wait.value(answer).utf8String()).isEqualTo("hello"));
    }
  }

  /** A stream that waited for the peer to stop would deadlock. */
  @Test
  void aStreamMayCloseItsPeer() {
    Peer server = Peer.builder().listen("127.0.0.1:0").startBlocking();
    server.handle(
        "/test/close",
        peer ->
            Flow.of(ByteString.class)
                .map(
                    chunk -> {
                      server.close();
                      return chunk;
                    }));
    Wait.value(alice.connect(server.addresses().getFirst()));
    var unused = call(server, "/test/close");
    Wait.value(server.stop());
  }

  private static CompletionStage<ByteString> call(Peer server, String protocol) {
    return Source.single(ByteString.fromString("hello"))
        .via(alice.flow(server.id(), protocol))
        .runFold(ByteString.emptyByteString(), ByteString::concat, system);
  }

  /** Without the log line, the handler's author would look for the bug in the client. */
  @Test
  void aFlowThatFailsIsLogged() {
    bob.handle(
        "/test/reads",
        peer ->
            Flow.fromSinkAndSource(
                Sink.foreach(
                    chunk -> {
                      throw new IllegalStateException("while it reads");
                    }),
                Source.maybe()));
    bob.handle(
        "/test/writes",
        peer ->
            Flow.fromSinkAndSource(
                Sink.ignore(), Source.failed(new IllegalStateException("while it writes"))));
    try (CapturedLog log = new CapturedLog()) {
      for (String protocol : List.of("/test/reads", "/test/writes")) {
        CompletionStage<Done> called =
            Source.single(ByteString.fromString("hello"))
                .via(alice.flow(bob.id(), protocol))
                .runWith(Sink.ignore(), system);
        assertThatThrownBy(() -> Wait.value(called))
            .hasCauseInstanceOf(SubstreamResetException.class);
        log.awaitLine("a flow of " + protocol + " failed");
      }
    }
  }

  @Test
  void stoppedPeerIsNotReportedAsLackingTheProtocol() {
    Peer closed = peer();
    Wait.value(alice.connect(closed.addresses().getFirst()));
    closed.close();
    // Until Alice has read the close, an open fails on the old connection instead of at a dial.
    assertThatThrownBy(() -> Wait.value(alice.open(closed.id(), "/test/any")))
        .cause()
        .isInstanceOf(KaikuException.SubstreamFailed.class)
        .hasMessageNotContaining("serves");
    Wait.until(
        "Alice has lost the connection",
        () ->
            Wait.value(alice.peers()).stream()
                .noneMatch(remote -> remote.id().equals(closed.id()) && remote.connected()));
    assertThatThrownBy(() -> Wait.value(alice.open(closed.id(), "/test/any")))
        .cause()
        .isInstanceOf(KaikuException.SubstreamFailed.class)
        .hasMessageContaining("cannot reach")
        .hasMessageNotContaining("serves");
    assertThatThrownBy(() -> Wait.value(closed.open(alice.id(), "/test/any")))
        .cause()
        .isInstanceOf(KaikuException.SubstreamFailed.class)
        .hasMessageContaining("the peer is stopping")
        .hasMessageNotContaining("serves");
  }

  @Test
  void handlerReceivesTheRemotePeerId() throws InterruptedException {
    BlockingQueue<PeerId> callers = new LinkedBlockingQueue<>();
    bob.handle(
        "/test/who",
        peer -> {
          callers.add(peer);
          return Flow.of(ByteString.class);
        });
    Wait.value(alice.open(bob.id(), "/test/who"));

    assertThat(callers.poll(30, TimeUnit.SECONDS)).isEqualTo(alice.id());
  }

  @Test
  void firstCommonProtocolIsNegotiated() {
    bob.accept(substream -> {}, "/test/v1");
    PeerSubstream substream = Wait.value(alice.open(bob.id(), "/test/v2", "/test/v1"));

    assertThat(substream.protocol()).isEqualTo("/test/v1");
    assertThat(substream.peer()).isEqualTo(bob.id());
  }

  /** The response arrives after the request direction is closed. */
  @Test
  void halfCloseEndsOneDirection() {
    bob.handle(
        "/test/sum",
        peer ->
            Flow.of(ByteString.class)
                .fold(0L, (sum, chunk) -> sum + chunk.size())
                .map(sum -> ByteString.fromString(sum.toString())));
    Source<ByteString, NotUsed> input =
        Source.repeat(ByteString.fromArray(new byte[1000])).take(500);

    String answer =
        Wait.value(
            input
                .via(alice.flow(bob.id(), "/test/sum"))
                .runFold(ByteString.emptyByteString(), ByteString::concat, system)
                .thenApply(ByteString::utf8String));

    assertThat(answer).isEqualTo("500000");
  }

  @Test
  void substreamsAreAlsoPublishersAndSubscribers() throws InterruptedException {
    BlockingQueue<PeerSubstream> accepted = new LinkedBlockingQueue<>();
    bob.accept(accepted::add, "/test/reactive");
    PeerSubstream local = Wait.value(alice.open(bob.id(), "/test/reactive"));
    PeerSubstream remote = accepted.poll(30, TimeUnit.SECONDS);
    ListPublisher sent = new ListPublisher(List.of(Bytes.utf8("a"), Bytes.utf8("b")));
    ConcatenatingSubscriber received = new ConcatenatingSubscriber();

    remote.publisher().subscribe(received);
    remote.subscriber().onSubscribe(NO_OP_SUBSCRIPTION);
    remote.subscriber().onComplete();
    local.publisher().subscribe(new ConcatenatingSubscriber());
    sent.subscribe(local.subscriber());

    assertThat(Wait.value(received.all).utf8()).isEqualTo("ab");
    assertThat(Wait.value(local.closed()).code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  @Test
  void aFlowThatFailsResetsTheSubstream() {
    bob.handle(
        "/test/fails",
        peer ->
            Flow.of(ByteString.class)
                .map(
                    chunk -> {
                      throw new IllegalStateException("on purpose");
                    }));
    CompletionStage<ByteString> answer =
        Source.single(ByteString.fromString("x"))
            .concat(Source.maybe())
            .via(alice.flow(bob.id(), "/test/fails"))
            .runWith(Sink.head(), system);

    assertThatThrownBy(() -> Wait.value(answer)).hasMessageContaining("closed by the remote peer");
  }

  @Test
  void aReaderThatFailsResetsTheSubstream() throws InterruptedException {
    BlockingQueue<PeerSubstream> accepted = new LinkedBlockingQueue<>();
    bob.accept(accepted::add, "/test/reader");
    var opened =
        Source.<ByteString>maybe()
            .viaMat(alice.flow(bob.id(), "/test/reader"), Keep.right())
            .map(chunk -> ByteString.fromString(List.of(chunk).get(1).utf8String()))
            .to(Sink.ignore())
            .run(system);
    PeerSubstream local = Wait.value(opened);
    PeerSubstream remote = accepted.poll(30, TimeUnit.SECONDS);
    new ListPublisher(List.of(Bytes.utf8("x"))).subscribe(remote.subscriber());

    assertThat(Wait.value(local.closed()).byRemote()).isFalse();
  }

  /** The stream is cancelled before the substream has opened. */
  @Test
  void aStreamThatEndsEarlyLeavesNoSubstream() throws InterruptedException {
    BlockingQueue<PeerSubstream> accepted = new LinkedBlockingQueue<>();
    bob.accept(accepted::add, "/test/early");
    Source.<ByteString>empty()
        .via(alice.flow(bob.id(), "/test/early"))
        .runWith(Sink.cancelled(), system);
    PeerSubstream remote = accepted.poll(30, TimeUnit.SECONDS);
    ConcatenatingSubscriber received = new ConcatenatingSubscriber();
    remote.publisher().subscribe(received);
    remote.subscriber().onSubscribe(NO_OP_SUBSCRIPTION);
    remote.subscriber().onComplete();

    assertThat(Wait.value(received.all).isEmpty()).isTrue();
    assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  @Test
  void unsupportedProtocolIsRejected() {
    assertThatThrownBy(() -> Wait.value(alice.open(bob.id(), "/test/nobody")))
        .cause()
        .isInstanceOf(KaikuException.SubstreamFailed.class)
        .hasMessageContaining("/test/nobody");
  }

  @Test
  void protocolCanHaveOnlyOneHandler() {
    Registration served = bob.accept(substream -> {}, "/test/once");
    assertThatThrownBy(() -> bob.accept(substream -> {}, "/test/once"))
        .isInstanceOf(KaikuException.AlreadyServed.class);

    served.close();
    bob.accept(substream -> {}, "/test/once").close();
  }

  @Test
  void pingsAndIdentifies() {
    var results = new LinkedBlockingQueue<PingResult>();
    var statistics = Wait.value(alice.ping(bob.id(), 3, Duration.ZERO, results::add));
    Identification identification = Wait.value(alice.identify(bob.id()));

    assertThat(statistics.answered()).isEqualTo(3);
    assertThat(results).hasSize(3).allMatch(PingResult.Pong.class::isInstance);
    assertThat(identification.peer()).isEqualTo(bob.id());
    assertThat(identification.protocols()).contains("/ipfs/ping/1.0.0");
    assertThat(identification.observed().signedRecord()).isTrue();
    assertThat(Wait.value(alice.peers())).extracting(RemotePeer::id).contains(bob.id());
  }

  @Test
  void unreachablePeerIsNamedInTheFailure() {
    Peer stopped = peer();
    Multiaddr address = stopped.addresses().getFirst();
    stopped.close();

    assertThatThrownBy(() -> Wait.value(alice.connect(address)))
        .cause()
        .isInstanceOf(KaikuException.Unreachable.class)
        .hasMessageContaining(stopped.id().toString());
  }

  @Test
  void listenerIsNotifiedOfConnectsAndDisconnects() throws InterruptedException {
    BlockingQueue<PeerChange> changes = new LinkedBlockingQueue<>();
    Peer carol = peer();
    carol.onPeers(changes::add);
    try {
      Wait.value(alice.connect(carol.addresses().getFirst()));
      assertThat(changes.poll(30, TimeUnit.SECONDS))
          .isEqualTo(new PeerChange.Connected(alice.id()));

      alice.disconnect(carol.id());
      assertThat(changes.poll(30, TimeUnit.SECONDS))
          .isInstanceOf(PeerChange.Disconnected.class)
          .extracting(PeerChange::peer)
          .isEqualTo(alice.id());
    } finally {
      carol.close();
    }
  }

  @Test
  void aPeerMayHaveItsOwnSystemAndKeepItsKey(@TempDir Path directory) {
    Path key = directory.resolve("peer.key");
    PeerId first;
    try (Peer own = Peer.builder().keyFile(key).listen("127.0.0.1:0").startBlocking()) {
      first = own.id();
      assertThat(Wait.value(own.connect(bob.addresses().getFirst()))).isEqualTo(bob.id());
    }
    try (Peer again = Peer.builder().keyFile(key).startBlocking()) {
      assertThat(again.id()).isEqualTo(first);
    }
  }

  @Test
  void seedWithoutAPeerIdIsIdentifiedByTheHandshake() {
    int port = bob.addresses().getFirst().port(io.kaiku.kernel.addr.Protocol.TCP).orElseThrow();
    try (Peer carol = Peer.builder().system(system).seeds("127.0.0.1:" + port).startBlocking()) {
      assertThat(Wait.value(carol.seeded())).isEqualTo(bob.id());
    }
  }

  @Test
  void restartedSeedIsRedialedBeforeTheNextCheck(@TempDir Path directory) {
    Path key = directory.resolve("seed.key");
    Peer seed = Peer.builder().system(system).keyFile(key).listen("127.0.0.1:0").startBlocking();
    String address = seed.addresses().getFirst().withoutPeerId().toString();
    PeerBuilder joining =
        Peer.builder()
            .system(system)
            .config("kaiku.streams.seed.check-interval = 1h")
            .seeds(address);
    try (Peer carol = joining.startBlocking()) {
      assertThat(Wait.value(carol.seeded())).isEqualTo(seed.id());
      seed.close();

      try (Peer restarted =
          Peer.builder().system(system).keyFile(key).listen(address).startBlocking()) {
        CompletionStage<PeerId> joined = firstConnectedPeer(restarted);
        assertThat(Wait.value(joined)).isEqualTo(carol.id());
      }
    }
  }

  @Test
  void losingASeedRedialsTheOthersAtOnce(@TempDir Path directory) {
    Path key = directory.resolve("seed.key");
    Peer first = Peer.builder().system(system).keyFile(key).listen("127.0.0.1:0").startBlocking();
    Peer second = Peer.builder().system(system).listen("127.0.0.1:0").startBlocking();
    String address = first.addresses().getFirst().withoutPeerId().toString();
    String other = second.addresses().getFirst().withoutPeerId().toString();
    String noRetries =
        "kaiku.streams.seed { min-backoff = 1h, max-backoff = 1h, check-interval = 1h }";
    first.close();
    try (Peer carol =
        Peer.builder().system(system).config(noRetries).seeds(address, other).startBlocking()) {
      assertThat(Wait.value(carol.seeded())).isEqualTo(second.id());
      try (Peer restarted =
          Peer.builder().system(system).keyFile(key).listen(address).startBlocking()) {
        CompletionStage<PeerId> joined = firstConnectedPeer(restarted);
        second.close();
        assertThat(Wait.value(joined)).isEqualTo(carol.id());
      }
    }
  }

  /** No metric, timer, transport or actor may retain it. */
  @Test
  void closedPeerIsGarbageCollected() {
    WeakReference<Peer> closed = closedPeer();
    Wait.until(
        "the peer is garbage collected",
        () -> {
          System.gc();
          return closed.get() == null;
        });
  }

  private WeakReference<Peer> closedPeer() {
    String seedAddress = bob.addresses().getFirst().toString();
    try (Peer carol =
        Peer.builder()
            .system(system)
            .listen("127.0.0.1:0", "/ip4/127.0.0.1/udp/0/quic-v1")
            .seeds(seedAddress)
            .startBlocking()) {
      assertThat(Wait.value(carol.seeded())).isEqualTo(bob.id());
      Wait.value(carol.topic("news").publish(Bytes.utf8("hello")));
      return new WeakReference<>(carol);
    }
  }

  private static CompletionStage<PeerId> firstConnectedPeer(Peer peer) {
    var joined = new CompletableFuture<PeerId>();
    peer.onPeers(
        change -> {
          if (change instanceof PeerChange.Connected(PeerId other)) {
            joined.complete(other);
          }
        });
    return joined;
  }

  @Test
  void seededFailsWithoutSeeds() {
    assertThatThrownBy(() -> Wait.value(alice.seeded()))
        .hasCauseInstanceOf(KaikuException.Unreachable.class)
        .hasMessageContaining("no other peer");
  }

  @Test
  void invalidSettingsAreNamed(@TempDir Path directory) throws Exception {
    assertThatThrownBy(() -> Peer.builder().listen("nonsense"))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("[listen]");
    for (String wrong : List.of("-1s", "-1h")) {
      assertThatThrownBy(
              () ->
                  Peer.builder()
                      .config("kaiku.streams.publish.max-block = " + wrong)
                      .startBlocking())
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContaining("kaiku.streams.publish.max-block");
    }
    Path noKey = Files.writeString(directory.resolve("no.key"), "no key");
    assertThatThrownBy(() -> Peer.builder().keyFile(noKey).startBlocking())
        .isInstanceOf(KaikuException.KeyUnusable.class)
        .hasMessageContaining("no.key");
    try (ServerSocket taken = new ServerSocket(0)) {
      assertThatThrownBy(
              () ->
                  Peer.builder()
                      .system(system)
                      .listen("0.0.0.0:" + taken.getLocalPort())
                      .startBlocking())
          .isInstanceOf(KaikuException.ListenFailed.class)
          .hasMessageContaining("port 0");
    }
  }

  @Test
  void terminatedActorSystemIsNotReportedAsAListenFailure() {
    ActorSystem<Void> ended = ActorSystem.create(Behaviors.empty(), "ended");
    ended.terminate();
    Wait.value(ended.getWhenTerminated());

    assertThatThrownBy(() -> Peer.builder().system(ended).startBlocking())
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("start the peer on a running one");
  }

  @Test
  void callerMistakesHaveTheCallersStackTrace() {
    Multiaddr taken = bob.addresses().getFirst().withoutPeerId();
    List<ThrowingCallable> mistakes =
        List.of(
            () -> Peer.builder().listen("nonsense"),
            () -> Peer.builder().system(system).listen(taken.toString()).startBlocking(),
            () -> bob.accept(substream -> {}, "/ipfs/ping/1.0.0"),
            () -> bob.topic("", TopicRules.signed()));

    assertThat(mistakes)
        .extracting(ThrowableAssert::catchThrowable)
        .allSatisfy(
            thrown ->
                assertThat(thrown.getStackTrace())
                    .extracting(StackTraceElement::getClassName)
                    .contains(PeerTest.class.getName()));
  }

  private static final java.util.concurrent.Flow.Subscription NO_OP_SUBSCRIPTION =
      new java.util.concurrent.Flow.Subscription() {
        @Override
        public void request(long n) {}

        @Override
        public void cancel() {}
      };

  /** Emits the elements of a list on demand. */
  private record ListPublisher(List<Bytes> elements) {
    void subscribe(java.util.concurrent.Flow.Subscriber<Bytes> to) {
      Iterator<Bytes> left = elements.iterator();
      to.onSubscribe(
          new java.util.concurrent.Flow.Subscription() {
            @Override
            public void request(long n) {
              for (long i = 0; i < n && left.hasNext(); i++) {
                to.onNext(left.next());
                if (!left.hasNext()) {
                  to.onComplete();
                }
              }
            }

            @Override
            public void cancel() {}
          });
    }
  }

  /** Requests one chunk at a time, and concatenates them. */
  private static final class ConcatenatingSubscriber
      implements java.util.concurrent.Flow.Subscriber<Bytes> {
    final CompletableFuture<Bytes> all = new CompletableFuture<>();
    private final List<Bytes> chunks = new ArrayList<>();
    private java.util.concurrent.Flow.Subscription subscription;

    @Override
    public void onSubscribe(java.util.concurrent.Flow.Subscription offered) {
      subscription = offered;
      offered.request(1);
    }

    @Override
    public void onNext(Bytes chunk) {
      chunks.add(chunk);
      subscription.request(1);
    }

    @Override
    public void onError(Throwable cause) {
      all.completeExceptionally(cause);
    }

    @Override
    public void onComplete() {
      all.complete(Bytes.join(chunks.toArray(Bytes[]::new)));
    }
  }
}
