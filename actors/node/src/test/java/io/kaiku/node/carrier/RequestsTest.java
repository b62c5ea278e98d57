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
  private final StubConnection way = swarm.connect(Keys.of(1));
  private final Actor actor = new Actor();

  @Test
  void asksAndReadsUntilTheEnd() throws InterruptedException {
    TextStream far = new TextStream(ask(ONE, THREE_UNTIL_END));

    far.skip("question", "<end>");
    far.send("one");
    far.send("two");
    assertThat(actor.heard).isEmpty();
    far.finish();

    assertThat(actor.heard).containsExactly("answered: one two");
    assertThat(swarm.tools.alarms()).isZero();
  }

  @Test
  void readsNoFurtherThanItNeedsButWaitsNotForEver() throws InterruptedException {
    PipedSubstream asked = ask(ONE, ONE);
    new TextStream(asked).send("one");
    assertThat(actor.heard).containsExactly("answered: one");

    swarm.tools.advanceMs(5_000);

    assertThat(asked.ended()).as("the other side left it open").isNotNull();
    assertThat(actor.heard).hasSize(1);
  }

  @Test
  void silenceEndsAtTheDeadline() throws InterruptedException {
    PipedSubstream asked = ask(ONE, THREE_UNTIL_END);
    swarm.tools.advanceMs(4_999);
    assertThat(actor.heard).isEmpty();

    swarm.tools.advanceMs(1);

    assertThat(actor.heard.getFirst()).startsWith("failed: ").contains("5000 ms");
    assertThat(asked.ended()).isNotNull();
  }

  @Test
  void answersBeyondTheirBoundsAreRefused() throws InterruptedException {
    PipedSubstream asked = ask(ONE, THREE_UNTIL_END);
    TextStream many = new TextStream(asked);
    for (int i = 0; i < 4; i++) {
      many.send("x");
    }
    TextStream large = new TextStream(ask(ONE, THREE_UNTIL_END));
    large.send("x".repeat(90));
    large.send("x".repeat(90));
    new TextStream(ask(ONE, THREE_UNTIL_END)).sendRaw(Varint.encode(101));

    assertThat(actor.heard).hasSize(3).allMatch(heard -> heard.startsWith("failed: "));
    assertThat(actor.heard.get(0)).contains("more than 3 messages");
    assertThat(actor.heard.get(1)).contains("more than 150 bytes");
    assertThat(actor.heard.get(2)).contains("101");
    assertThat(asked.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void nobodyIsAskedWhoIsNotThere() {
    actor.ask(serve(10, 10, ONE, ONE), Keys.of(2).peerId());

    assertThat(actor.heard.getFirst()).startsWith("failed: ");
  }

  @Test
  void answersAndCloses() throws InterruptedException {
    Requests<String> requests = serve(1, 10, ONE, ONE);
    PipedSubstream asked = way.inbound("/ask");
    TextStream client = new TextStream(asked);
    client.send("hi");
    client.finish();
    assertThat(actor.heard).containsExactly("asked 1: hi");

    requests.reply(1, "echo");

    client.skip("echo", "<end>");
    assertThat(asked.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  /** Whoever asks reads until the end, and would wait for it. */
  @Test
  void toOpenCanBeToAsk() throws InterruptedException {
    Requests<String> requests = serve(2, 10, Frames.NONE, ONE);
    TextStream client = new TextStream(way.inbound("/ask"));
    assertThat(actor.heard).containsExactly("asked 1: ");
    requests.reply(1, "me");
    client.skip("me", "<end>");

    PipedSubstream rude = way.inbound("/ask");
    new TextStream(rude).send("listen!");
    assertThat(rude.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  /** Opening and resetting must not let questions pile up in the mailbox. */
  @Test
  void whoLeavesBeforeTheQuestionIsHeardStillHasAsked() {
    serve(2, 10, Frames.NONE, ONE);
    for (int i = 0; i < 5; i++) {
      way.inbound("/ask").reset(ErrorCode.NO_ERROR);
    }
    assertThat(actor.heard).hasSize(2);
    assertThat(swarm.tools.count("requests.refused")).isEqualTo(3);

    actor.unheard.removeFirst().run();
    way.inbound("/ask");

    assertThat(actor.heard).hasSize(3);
  }

  @Test
  void answersOnlySoManyAtATime() {
    serve(2, 3, ONE, ONE);
    PipedSubstream first = way.inbound("/ask");
    way.inbound("/ask");
    assertThat(way.inbound("/ask").ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    PipedSubstream other = swarm.connect(Keys.of(2)).inbound("/ask");
    PipedSubstream tooMany = swarm.connect(Keys.of(3)).inbound("/ask");
    assertThat(other.ended()).isNull();
    assertThat(tooMany.ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);

    first.reset(ErrorCode.NO_ERROR);

    assertThat(way.inbound("/ask").ended()).isNull();
  }

  @Test
  void doesNotWaitForEverForAQuestionOrAnAnswer() {
    serve(1, 1, ONE, ONE);
    PipedSubstream silent = way.inbound("/ask");
    swarm.tools.advanceMs(5_000);
    assertThat(silent.ended()).isNotNull();

    PipedSubstream unanswered = way.inbound("/ask");
    new TextStream(unanswered).send("hi");
    actor.unheard.removeFirst().run();
    swarm.tools.advanceMs(5_000);

    assertThat(unanswered.ended()).isNotNull();
    assertThat(way.inbound("/ask").ended()).isNull();
  }

  @Test
  void aConversationIsOneQuestionAfterTheOther() throws InterruptedException {
    Requests<String> requests = converse();
    PipedSubstream asked = way.inbound("/ask");
    TextStream client = new TextStream(asked);
    client.send("one");
    client.send("two");
    assertThat(actor.heard).containsExactly("asked 1: one");
    requests.reply(1, "answer one");
    client.skip("answer one");
    assertThat(actor.heard).as("its place is still taken").hasSize(2);
    actor.unheard.forEach(Runnable::run);
    requests.reply(2, "answer two");
    client.skip("answer two");
    swarm.tools.advanceMs(59_000);
    client.send("three");
    client.finish();
    actor.unheard.getLast().run();
    requests.reply(3, "answer three");
    client.skip("answer three", "<end>");

    assertThat(asked.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
    assertThat(swarm.tools.alarms()).isZero();
  }

  @Test
  void aConversationEndsWithAQuestionThatHasNoAnswerOrWithSilence() throws InterruptedException {
    Requests<String> requests = converse();
    PipedSubstream refused = way.inbound("/ask");
    TextStream client = new TextStream(refused);
    client.send("one");
    requests.reply(1, "");
    client.skip("<end>");
    PipedSubstream silent = way.inbound("/ask");
    new TextStream(silent).send("two");
    actor.unheard.forEach(Runnable::run);
    requests.reply(2, "answer");

    swarm.tools.advanceMs(60_000);

    assertThat(silent.ended()).isNotNull();
    assertThat(way.inbound("/ask").ended()).isNull();
  }

  private Requests<String> converse() {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(2, 2)), List.of(words(ONE, ONE, true)));
    requests.start(actor);
    return requests;
  }

  /** Asks under the number 7; what is returned is the end of the peer that is asked. */
  private PipedSubstream ask(Frames question, Frames answer) throws InterruptedException {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(1, 1)),
            List.of(words(question, answer)));
    requests.start(actor);
    actor.ask(requests, way.remotePeer());
    requests.stop();
    PipedSubstream.Pair pair = PipedSubstream.pair("/ask", way, way);
    way.nextOpening().answer().complete(pair.ours());
    return pair.theirs();
  }

  private Requests<String> serve(int perPeer, int total, Frames question, Frames answer) {
    Requests<String> requests =
        new Requests<>(
            new Requests.Bounds(5_000, new PeerQuota.Bounds(perPeer, total)),
            List.of(words(question, answer)));
    requests.start(actor);
    return requests;
  }

  private static Requests.Protocol<String> words(Frames question, Frames answer) {
    return words(question, answer, false);
  }

  private static Requests.Protocol<String> words(
      Frames question, Frames answer, boolean conversation) {
    return new Requests.Protocol<>() {
      @Override
      public boolean isConversation() {
        return conversation;
      }

      @Override
      public String id() {
        return "/ask";
      }

      @Override
      public Frames question() {
        return question;
      }

      @Override
      public Frames answer(String asked) {
        return answer;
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

  /** Writes down what it is told; a question counts as heard when the test says so. */
  private final class Actor implements Carrier.Host<String> {
    final List<String> heard = new ArrayList<>();
    final List<Runnable> unheard = new ArrayList<>();
    private final ProtocolContext context = swarm.context("ask");

    @Override
    public void received(PeerId from, String message, Runnable taken) {
      throw new AssertionError(message);
    }

    @Override
    public void asked(PeerId from, long exchange, String question, Runnable taken) {
      heard.add("asked " + exchange + ": " + question);
      unheard.add(taken);
    }

    void ask(Requests<String> requests, PeerId whom) {
      var unused =
          requests
              .ask(whom, "question")
              .whenComplete(
                  (answer, cause) ->
                      heard.add(answer != null ? "answered: " + answer : "failed: " + cause));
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
      throw new AssertionError("nothing is put off");
    }

    @Override
    public ProtocolContext context() {
      return context;
    }
  }
}
