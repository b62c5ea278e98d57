package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Supervision of modules that share a parent actor. */
class ModuleGroupTest {

  @AutoClose
  private final PeerFixture peers = new PeerFixture("kaiku.node.restart.min-backoff = 10ms");

  private final Member client = new Member("reservations", "relay/client");
  private final Member service = new Member("relay", "relay/service");

  @Test
  void membersAcceptMessagesAsSoonAsThePeerHasStarted() throws InterruptedException {
    PeerHandle peer = peers.start(Keys.of(1), client, service);
    peer.protocol(client).tell("hello");

    client.expect("started reservations at relay/client", "hello");
    service.expect("started relay at relay/service");
  }

  @Test
  void memberThatThrowsOrIsKilledRestartsAlone() throws InterruptedException {
    PeerHandle peer = peers.start(Keys.of(1), client, service);
    client.expect("started reservations at relay/client");

    peer.protocol(client).tell("throw");
    client.expect("started reservations at relay/client");
    send(peer, "relay/client", PoisonPill.getInstance());
    client.expect("started reservations at relay/client");

    peer.protocol(service).tell("still running");
    service.expect("started relay at relay/service", "still running");
  }

  @Test
  void groupThatIsKilledComesBackWithItsMembers() throws InterruptedException {
    PeerHandle peer = peers.start(Keys.of(1), client, service);
    client.expect("started reservations at relay/client");
    service.expect("started relay at relay/service");

    for (Object poison : List.of(PoisonPill.getInstance(), Kill.getInstance())) {
      send(peer, "relay", poison);
      client.expect("started reservations at relay/client");
      service.expect("started relay at relay/service");
    }
    peer.protocol(client).tell("hello");
    client.expect("hello");
  }

  @ParameterizedTest
  @ValueSource(strings = {"relay", "relay/client", "swarm/other", "a/b/c", "a/"})
  void conflictingOrInvalidPathIsRejected(String path) {
    assertThatThrownBy(() -> peers.start(Keys.of(1), client, new Member("other", path)))
        .isInstanceOf(IllegalArgumentException.class);
  }

  private void send(PeerHandle peer, String path, Object message) {
    Adapter.toClassic(peers.system)
        .actorSelection("/system/kaiku-" + peer.id() + "-*/" + path)
        .tell(message, org.apache.pekko.actor.ActorRef.noSender());
  }

  /** Records its starts and messages, and throws on request. */
  private record Member(String name, String actorPath, BlockingQueue<String> log)
      implements ProtocolModule<String> {

    Member(String name, String actorPath) {
      this(name, actorPath, new LinkedBlockingQueue<>());
    }

    @Override
    public List<String> protocols() {
      return List.of();
    }

    @Override
    public Behavior<String> behavior(ProtocolContext context) {
      return Behaviors.setup(
          actor -> {
            var path = actor.getSelf().path();
            log.add(
                "started " + context.name() + " at " + path.parent().name() + "/" + path.name());
            return Behaviors.receiveMessage(
                message -> {
                  if (message.equals("throw")) {
                    throw new IllegalStateException("as requested");
                  }
                  log.add(message);
                  return Behaviors.same();
                });
          });
    }

    void expect(String... entries) throws InterruptedException {
      for (String entry : entries) {
        assertThat(log.poll(30, TimeUnit.SECONDS)).isEqualTo(entry);
      }
    }
  }
}
