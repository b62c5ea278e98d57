package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.carrier.core.CompressionLevel;
import io.kaiku.node.testing.ChatModule;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TextStream;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks compression and what else needs acknowledgements, against a stub connection. */
class LinkCompressionTest {
  private static final String PROTOCOL = ChatModule.COMPRESSED_ID;
  private static final Identity ALICE = Keys.of(1);
  private static final String TEXT = "x".repeat(4_000);

  @AutoClose("shutdownTestKit")
  private final ActorTestKit kit = ActorTestKit.create();

  private final ChatModule chat =
      new ChatModule(
          new LinkConfig(
              List.of(PROTOCOL),
              100_000,
              10,
              new FrameReader.Credit(TEXT.length(), 64, 1_000),
              10_000));
  private final TestSwarm swarm = new TestSwarm("", chat);
  private final ActorRef<ChatModule.Command> actor =
      kit.spawn(chat.behavior(swarm.context("chat")));
  private StubConnection connection;

  @BeforeEach
  void connect() throws InterruptedException {
    expect("started");
    connection = swarm.connect(ALICE);
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of(PROTOCOL));
    expect("up");
  }

  private void expect(String part) throws InterruptedException {
    assertThat(chat.log.poll(60, TimeUnit.SECONDS)).contains(part);
  }

  @ParameterizedTest
  @ValueSource(bytes = {0, LinkCompression.ACCEPTED})
  void onlyAPeerThatHasAcceptedItGetsACompressedMessage(byte ack) throws InterruptedException {
    var pair = PipedSubstream.pair(PROTOCOL, connection, connection);
    connection.nextOpen().result().complete(pair.ours());
    var remote = new TextStream(pair.theirs());
    remote.skip("hello", "");
    actor.tell(new ChatModule.Send(ALICE.peerId(), TEXT));
    remote.skip(TEXT, "");

    remote.sendRaw(Bytes.wrap(new byte[] {ack, ack}));
    expect("received");
    actor.tell(new ChatModule.Send(ALICE.peerId(), TEXT));

    assertThat(remote.next()).startsWith(ack == 0 ? TEXT : "\0");
  }

  @Test
  void anExpendableMessageRequestsNoAcknowledgement() throws InterruptedException {
    var pair = PipedSubstream.pair(PROTOCOL, connection, connection);
    connection.nextOpen().result().complete(pair.ours());
    var remote = new TextStream(pair.theirs());
    remote.skip("hello", "");

    actor.tell(new ChatModule.Send(ALICE.peerId(), ChatModule.HEARTBEAT));
    remote.skip(ChatModule.HEARTBEAT);
    actor.tell(new ChatModule.Send(ALICE.peerId(), "event"));
    remote.skip("event", "");

    remote.sendRaw(Bytes.wrap(new byte[2]));
    expect("received event");
  }

  @Test
  void theOriginalSizeCountsAgainstTheCreditAndTheLimit() throws InterruptedException {
    var remote = new TextStream(connection.inbound(PROTOCOL));
    Bytes compressed = ZstdFrames.compress(List.of(Bytes.utf8(TEXT)), CompressionLevel.FAST);

    // Together, they would exceed the budget eight times.
    remote.sendRaw(Bytes.join(Collections.nCopies(20, compressed).toArray(Bytes[]::new)));
    remote.sendRaw(ZstdFrames.compress(List.of(Bytes.utf8(TEXT + "x")), CompressionLevel.FAST));

    for (int i = 0; i < 20; i++) {
      expect(TEXT);
    }
    expect("violated");
  }
}
