package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TextStream;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RequestsTest {
  private static final Frames ONE = Frames.one(100);
  private static final Frames THREE_UNTIL_END = new Frames(3, 100, 150, true);

  private final TestSwarm swarm = new TestSwarm();
  private final StubConnection connection = swarm.connect(Keys.of(1));
  private final RecordingHost host = new RecordingHost();

  @Test
  void readsAResponseUntilTheStreamEnds() throws InterruptedException {
    TextStream remote = new TextStream(ask(ONE, THREE_UNTIL_END));

    remote.skip("request", "<end>");
    remote.send("one");
    remote.send("two");
    assertThat(host.log).isEmpty();
    remote.finish();

    assertThat(host.log).containsExactly("response: one two");
    assertThat(swarm.tools.alarms()).isZero();
  }

  @Test
  void completesAtTheLastFrameAndResetsAnOpenStreamAtTheDeadline() throws InterruptedException {
    PipedSubstream stream = ask(ONE, ONE);
    new TextStream(stream).send("one");
    assertThat(host.log).containsExactly("response: one");

    swarm.tools.advanceMs(5_000);

    assertThat(stream.ended()).as("the other side left it open").isNotNull();
    assertThat(host.log).hasSize(1);
  }

  @Test
  void requestWithoutAResponseTimesOut() throws InterruptedException {
    PipedSubstream stream = ask(ONE, THREE_UNTIL_END);
    swarm.tools.advanceMs(4_999);
    assertThat(host.log).isEmpty();

    swarm.tools.advanceMs(1);

    assertThat(host.log.getFirst()).startsWith("failed: ").contains("5000 ms");
    assertThat(stream.ended()).isNotNull();
  }

  @Test
  void responsesBeyondTheirLimitsAreRejected() throws InterruptedException {
    PipedSubstream stream = ask(ONE, THREE_UNTIL_END);
    TextStream many = new TextStream(stream);
    for (int i = 0; i < 4; i++) {
      many.send("x");
    }
    TextStream large = new TextStream(ask(ONE, THREE_UNTIL_END));
    large.send("x".repeat(90));
    large.send("x".repeat(90));
    new TextStream(ask(ONE, THREE_UNTIL_END)).sendRaw(Varint.encode(101));

    assertThat(host.log).hasSize(3).allMatch(log -> log.startsWith("failed: "));
    assertThat(host.log.get(0)).contains("more than 3 messages");
    assertThat(host.log.get(1)).contains("more than 150 bytes");
    assertThat(host.log.get(2)).contains("101");
    assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void requestToADisconnectedPeerFails() {
    host.ask(serve(10, 10, ONE, ONE), Keys.of(2).peerId());

    assertThat(host.log.getFirst()).startsWith("failed: ");
  }

  @Test
  void respondsAndClosesTheStream() throws InterruptedException {
    Requests<String> requests = serve(1, 10, ONE, ONE);
    PipedSubstream stream = connection.inbound("/text");
    TextStream client = new TextStream(stream);
    client.send("hi");
    client.finish();
    assertThat(host.log).containsExactly("request 1: hi");

    requests.reply(1, "echo");

    client.skip("echo", "<end>");
    assertThat(stream.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  /** The requester reads until the stream ends, so the responder must close it. */
  @Test
  void openingAStreamCanBeTheRequest() throws InterruptedException {
    Requests<String> requests = serve(2, 10, Frames.NONE, ONE);
    TextStream client = new TextStream(connection.inbound("/text"));
    assertThat(host.log).containsExactly("request 1: ");
    requests.reply(1, "me");
    client.skip("me", "<end>");

    PipedSubstream unexpectedData = connection.inbound("/text");
    new TextStream(unexpectedData).send("listen!");
    assertThat(unexpectedData.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  /** Opening and resetting streams must not let requests pile up in the mailbox. */
  @Test
  void resetRequestCountsAgainstTheQuotaUntilItIsHandled() {
    serve(2, 10, Frames.NONE, ONE);
    for (int i = 0; i < 5; i++) {
      connection.inbound("/text").reset(ErrorCode.NO_ERROR);
    }
    assertThat(host.log).hasSize(2);
    assertThat(swarm.tools.count("requests.refused")).isEqualTo(3);

    host.unhandled.removeFirst().run();
    connection.inbound("/text");

    assertThat(host.log).hasSize(3);
  }

  @Test
  void enforcesTheQuotaPerPeerAndInTotal() {
    serve(2, 3, ONE, ONE);
    PipedSubstream first = connection.inbound("/text");
    connection.inbound("/text");
    assertThat(connection.inbound("/text").ended().code())
        .isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    PipedSubstream other = swarm.connect(Keys.of(2)).inbound("/text");
    PipedSubstream tooMany = swarm.connect(Keys.of(3)).inbound("/text");
    assertThat(other.ended()).isNull();
    assertThat(tooMany.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);

    first.reset(ErrorCode.NO_ERROR);

    assertThat(connection.inbound("/text").ended()).isNull();
  }

  @Test
  void inboundStreamTimesOutWithoutARequestOrAResponse() {
    serve(1, 1, ONE, ONE);
    PipedSubstream silent = connection.inbound("/text");
    swarm.tools.advanceMs(5_000);
    assertThat(silent.ended()).isNotNull();

    PipedSubstream withoutResponse = connection.inbound("/text");
    new TextStream(withoutResponse).send("hi");
    host.unhandled.removeFirst().run();
    swarm.tools.advanceMs(5_000);

    assertThat(withoutResponse.ended()).isNotNull();
    assertThat(connection.inbound("/text").ended()).isNull();
  }

  @Test
  void persistentStreamServesRequestsOneAtATime() throws InterruptedException {
    Requests<String> requests = servePersistent();
    PipedSubstream stream = connection.inbound("/text");
    TextStream client = new TextStream(stream);
    client.send("one");
    client.send("two");
    assertThat(host.log).containsExactly("request 1: one");
    requests.reply(1, "response one");
    client.skip("response one");
    assertThat(host.log).as("the first request still holds its slot").hasSize(2);
    host.unhandled.forEach(Runnable::run);
    requests.reply(2, "response two");
    client.skip("response two");
    swarm.tools.advanceMs(59_000);
    client.send("three");
    client.finish();
    host.unhandled.getLast().run();
    requests.reply(3, "response three");
    client.skip("response three", "<end>");

    assertThat(stream.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
    assertThat(swarm.tools.alarms()).isZero();
  }

  @Test
  void persistentStreamEndsAfterAnEmptyResponseOrWhenIdle() throws InterruptedException {
    Requests<String> requests = servePersistent();
    PipedSubstream refused = connection.inbound("/text");
    TextStream client = new TextStream(refused);
    client.send("one");
    requests.reply(1, "");
    client.skip("<end>");
    PipedSubstream silent = connection.inbound("/text");
    new TextStream(silent).send("two");
    host.unhandled.forEach(Runnable::run);
    requests.reply(2, "response");

    swarm.tools.advanceMs(60_000);

    assertThat(silent.ended()).isNotNull();
    assertThat(connection.inbound("/text").ended()).isNull();
  }

  private Requests<String> servePersistent() {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(2, 2)),
            List.of(textProtocol(ONE, ONE, true)));
    requests.start(host);
    return requests;
  }

  /** Sends a request, and returns the responder's end of the substream. */
  private PipedSubstream ask(Frames request, Frames response) throws InterruptedException {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(1, 1)),
            List.of(textProtocol(request, response)));
    requests.start(host);
    host.ask(requests, connection.remotePeer());
    requests.stop();
    PipedSubstream.Pair pair = PipedSubstream.pair("/text", connection, connection);
    connection.nextOpen().result().complete(pair.ours());
    return pair.theirs();
  }

  private Requests<String> serve(int perPeer, int total, Frames request, Frames response) {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(perPeer, total)),
            List.of(textProtocol(request, response)));
    requests.start(host);
    return requests;
  }

  private static Requests.Protocol<String> textProtocol(Frames request, Frames response) {
    return textProtocol(request, response, false);
  }

  private static Requests.Protocol<String> textProtocol(
      Frames request, Frames response, boolean conversation) {
    return new Requests.Protocol<>() {
      @Override
      public boolean isConversation() {
        return conversation;
      }

      @Override
      public String id() {
        return "/text";
      }

      @Override
      public Frames question() {
        return request;
      }

      @Override
      public Frames answer(String stream) {
        return response;
      }

      @Override
      public boolean spokenByAll() {
        return true;
      }

      @Override
      public List<Bytes> encode(String message) {
        return message.isEmpty() ? List.of() : List.of(Bytes.utf8(message));
      }

      @Override
      public String readQuestion(Connection from, List<Bytes> frames) {
        return String.join(" ", frames.stream().map(Bytes::utf8).toList());
      }

      @Override
      public String readAnswer(Connection from, List<Bytes> frames) {
        return readQuestion(from, frames);
      }
    };
  }

  /**
   * Records requests and responses. A request counts as handled when the test runs its callback.
   */
  private final class RecordingHost implements Carrier.Host<String> {
    final List<String> log = new ArrayList<>();
    final List<Runnable> unhandled = new ArrayList<>();
    private final ProtocolContext context = swarm.context("text");

    @Override
    public void received(PeerId from, String message, Runnable handled) {
      throw new AssertionError(message);
    }

    @Override
    public void asked(PeerId from, long requestId, String request, Runnable handled) {
      log.add("request " + requestId + ": " + request);
      unhandled.add(handled);
    }

    void ask(Requests<String> requests, PeerId peer) {
      var unused =
          requests
              .ask(peer, "request")
              .whenComplete(
                  (response, cause) ->
                      log.add(response != null ? "response: " + response : "failed: " + cause));
    }

    @Override
    public void violated(PeerId from, MalformedException what) {}

    @Override
    public void carried(PeerId peer, List<? extends CarrierEvent> events) {
      throw new AssertionError(events.toString());
    }

    @Override
    public void broken(PeerId peer) {
      throw new AssertionError(peer.toString());
    }

    @Override
    public void mended(PeerId peer) {
      throw new AssertionError(peer.toString());
    }

    @Override
    public void step(Runnable step) {
      step.run();
    }

    @Override
    public void stepLater(long delayMs, Runnable step) {
      throw new AssertionError("unexpected timer");
    }

    @Override
    public ProtocolContext context() {
      return context;
    }
  }
}
