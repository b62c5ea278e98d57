package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Topic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Members exchange events, while an outsider learns no protocol, topic or other peer. */
@ResourceLock(CapturedLog.LOCK)
class PrivateBusTest {
  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @TempDir private Path directory;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "members");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void peerWithoutTheNetworkKeyLearnsNothing(boolean hasAnotherKey) throws IOException {
    Path networkKey = directory.resolve("ours");
    Path otherKey = directory.resolve("another");
    Keys.createNetworkKey(networkKey);
    Keys.createNetworkKey(otherKey);
    try (Peer one = peer().networkKeyFile(networkKey).startBlocking();
        Peer two = peer().networkKeyFile(networkKey).startBlocking();
        Peer outsider =
            (hasAnotherKey ? peer().networkKeyFile(otherKey) : peer()).startBlocking()) {
      assertDelivers(one, two);
      assertThatThrownBy(() -> Wait.value(outsider.connect(one.addresses().getFirst())))
          .cause()
          .hasMessageContaining("network key");
      assertThatThrownBy(() -> Wait.value(one.connect(outsider.addresses().getFirst())))
          .isNotNull();
      assertLearnedNothing(outsider);
    }
  }

  @Test
  void peerOutsideTheMembersFileLearnsNothing() throws IOException {
    Path members = directory.resolve("members");
    Keys one = key("one");
    Keys two = key("two");
    Files.writeString(members, one.load().peerId() + "\n" + two.load().peerId() + "\n");
    try (CapturedLog logged = new CapturedLog();
        Peer first = peer().identity(one.load()).membersFile(members).startBlocking();
        Peer second = peer().identity(two.load()).membersFile(members).startBlocking();
        Peer outsider = peer().startBlocking()) {
      assertDelivers(first, second);
      var unused = outsider.connect(first.addresses().getFirst());
      logged.awaitLine(outsider.id().toString(), "is not in the file of kaiku.node.members-file");
      assertThatThrownBy(() -> Wait.value(first.connect(outsider.addresses().getFirst())))
          .cause()
          .hasMessageContaining("kaiku.node.members-file");
      Wait.until(
          "the outsider is disconnected",
          () -> Wait.value(outsider.peers()).stream().noneMatch(RemotePeer::connected));
      assertLearnedNothing(outsider);

      Files.writeString(members, one.load().peerId().toString());
      first.reloadMembers();
      Wait.until(
          "the removed member is disconnected",
          () -> Wait.value(first.peers()).stream().noneMatch(RemotePeer::connected));

      Files.writeString(members, "nonsense");
      assertThatThrownBy(first::reloadMembers)
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContaining(members.toString());
    }
  }

  @Test
  void configuredAccessListsHideATopicFromOtherPeers() {
    Keys one = key("one");
    Keys two = key("two");
    String both = "[\"" + one.load().peerId() + "\", \"" + two.load().peerId() + "\"]";
    String rules =
        "kaiku.streams.topics.\"orders\" { publishers = " + both + ", subscribers = " + both + " }";
    try (Peer first = peer().identity(one.load()).config(rules).startBlocking();
        Peer second = peer().identity(two.load()).config(rules).startBlocking();
        Peer other = peer().startBlocking()) {
      Wait.value(other.connect(first.addresses().getFirst()));
      Wait.value(other.connect(second.addresses().getFirst()));
      var unusedByOther = other.topic("orders").join();
      var unusedBySecond = second.topic("orders").join();
      var unusedByFirst = first.topic("open").join();
      Wait.value(other.topic("open").ready(1, Wait.TIMEOUT));
      assertDelivers(first, second);
      assertThat(first.topic("orders").peers().peers()).containsExactly(second.id());
      assertThat(other.topic("orders").peers().peers()).isEmpty();
    }
  }

  @Test
  void missingNetworkKeyFileFailsTheStart() {
    PeerBuilder builder = peer().networkKeyFile(directory.resolve("none"));
    assertThatThrownBy(builder::startBlocking)
        .isInstanceOfSatisfying(
            KaikuException.Misconfigured.class,
            e -> assertThat(e.setting()).isEqualTo("kaiku.node.network-key-file"))
        .hasMessageContaining("kaiku key network");
  }

  private static void assertDelivers(Peer from, Peer to) {
    Topic topic = to.topic("orders");
    var received =
        topic.source(Buffer.spilling()).map(Object::toString).runWith(Sink.head(), system);
    Wait.value(from.connect(to.addresses().getFirst()));
    Wait.value(from.topic("orders").ready(1, Wait.TIMEOUT));
    Wait.value(from.topic("orders").publish(Bytes.utf8("sold")));
    assertThat(Wait.value(received)).isNotEmpty();
  }

  /** Checks the outsider's own view, which is all that it could leak. */
  private static void assertLearnedNothing(Peer outsider) {
    assertThat(Wait.value(outsider.peers()))
        .allSatisfy(
            peer -> {
              assertThat(peer.connected()).isFalse();
              assertThat(peer.protocols()).isEmpty();
            });
    assertThat(outsider.topic("orders").peers().peers()).isEmpty();
  }

  private Keys key(String name) {
    Keys keys = Keys.plain(directory.resolve(name));
    var unused = keys.loadOrCreate();
    return keys;
  }

  private static PeerBuilder peer() {
    return Peer.builder().system(system).listen("127.0.0.1:0");
  }
}
