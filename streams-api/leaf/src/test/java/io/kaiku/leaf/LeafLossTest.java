package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.leaf.HostileServer.Script;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.uplink.core.UplinkFrame;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a leaf does when a connection, a file or stored events are lost. */
class LeafLossTest {
  @TempDir private Path directory;

  /** Each subscription follows another, so the router has yet to join its topic. */
  @ParameterizedTest
  @ValueSource(strings = {"", "a key"})
  void aConfirmedEventReachesASubscriberThatHasJustStarted(String key) throws Exception {
    try (var backend = new Backend()) {
      Peer server = backend.start(Backend.server());
      try (Leaf leaf = Backend.leaf(directory, server).open()) {
        for (int round = 0; round < 4; round++) {
          var inbox = new LinkedBlockingQueue<String>();
          leaf.publish("readings" + round, key, "21.5");
          Backend.subscribe(server, "other" + round);
          var unused =
              EventBus.of(server)
                  .topic("readings" + round, Codec.utf8())
                  .subscribe(event -> inbox.add(event.value()));

          leaf.sync();

          assertThat(Backend.take(inbox, 1)).containsExactly("21.5");
        }
      }
    }
  }

  @Test
  void expiredEventsAreReportedBeforeTheNextOneIsHandled() throws IOException {
    List<String> calls = new ArrayList<>();
    Script keeper = Hostility.keeper("", "", LeafLossTest::fourthEvent).script();
    try (var server = new HostileServer(keeper);
        Leaf leaf =
            leaf(server)
                .subscribe(Hostility.TOPIC, event -> calls.add(event.id().replaceAll(".*/", "")))
                .onMissed((topic, count) -> calls.add(count + " missed in " + topic))
                .open()) {
      leaf.sync();
    }
    assertThat(calls).containsExactly("3 missed in commands", "4");
  }

  @Test
  void anEventThatIsRepeatedWithinASyncGetsANewSequenceNumber() throws IOException {
    List<GossipMessage> messages = new CopyOnWriteArrayList<>();
    Script confirmsOnlyTheLast =
        victim -> {
          boolean isFirst = messages.isEmpty();
          victim.accept();
          victim.frame(Hostility.accept());
          messages.add(GossipMessage.decode(UplinkFrame.decode(victim.read()).message()));
          if (isFirst) {
            messages.add(GossipMessage.decode(UplinkFrame.decode(victim.read()).message()));
            victim.frame(Hostility.confirmation(2).encode());
            throw new EOFException();
          }
          victim.frame(Hostility.confirmation(1).encode());
        };
    try (var server = new HostileServer(confirmsOnlyTheLast);
        Leaf leaf = leaf(server).open()) {
      leaf.publish("readings", "a");
      leaf.publish("readings", "b");
      leaf.sync();
    }
    assertThat(messages).extracting(one -> one.data().utf8()).containsExactly("a", "b", "a");
    assertThat(messages.stream().map(one -> one.seqno().beLong(0)).toList())
        .isSorted()
        .doesNotHaveDuplicates();
  }

  @Test
  void anUnreadableEventHoldsBackTheLaterOnesUntilItsFileIsDeleted() throws IOException {
    List<String> received = new CopyOnWriteArrayList<>();
    Script confirms =
        victim -> {
          victim.accept();
          victim.frame(Hostility.accept());
          received.add(
              GossipMessage.decode(UplinkFrame.decode(victim.read()).message()).data().utf8());
          victim.frame(Hostility.confirmation(1).encode());
        };
    // A directory has a size, but reading it fails as a bad block does.
    Files.createDirectories(directory.resolve("outbox/1/some content"));
    try (var server = new HostileServer(confirms);
        Leaf leaf = leaf(server).open()) {
      leaf.publish("readings", "21.5");
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("outbox/1");
      assertThat(received).isEmpty();
      assertThat(leaf.pending()).isEqualTo(2);

      Files.delete(directory.resolve("outbox/1/some content"));
      Files.delete(directory.resolve("outbox/1"));
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("1 events were damaged");
      assertThat(received).containsExactly("21.5");
      assertThat(leaf.pending()).isZero();
    }
  }

  private LeafBuilder leaf(HostileServer server) {
    return Leaf.builder(directory).gateways(server.address()).timeout(Backend.MINUTE);
  }

  private static Page fourthEvent(Read read) {
    return Hostility.page(
        read,
        List.of(Hostility.state(0, Ranges.of(4, 4), Ranges.of(1, 3))),
        read.wants().isEmpty() ? List.of() : List.of(Hostility.batch(0, 4, 1, Bytes.EMPTY, 1)));
  }
}
