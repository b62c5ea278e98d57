package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class AttachedActorTest {
  @AutoClose private final PeerFixture peers = new PeerFixture("");
  private final PeerHandle peer = peers.start(Keys.of(1));
  private final BlockingQueue<ActorRef<String>> starts = new LinkedBlockingQueue<>();

  @Test
  void isRestartedAfterAFailureAndEndsOnRequestOrWithItsPeer() throws Exception {
    var until = new CompletableFuture<Void>();
    CompletableFuture<Void> first = attach(until);
    ActorRef<String> actor = starts.take();
    assertThat(actor.path().parent().name()).startsWith("kaiku-" + peer.id());
    assertThatThrownBy(() -> attach(until)).hasMessage("this peer already runs extra");

    actor.tell("fail");
    assertThat(starts.take()).isEqualTo(actor);
    assertThat(first).isNotDone();

    until.complete(null);
    first.get();
    CompletableFuture<Void> second = attach(new CompletableFuture<>());
    assertThat(starts.take()).isNotEqualTo(actor);

    peer.stop().toCompletableFuture().get();
    second.get();
    assertThat(attach(new CompletableFuture<>())).isDone();
  }

  private CompletableFuture<Void> attach(CompletionStage<?> until) {
    return peer.<String>attach(
            "extra",
            Props.empty(),
            context ->
                Behaviors.setup(
                    actor -> {
                      starts.add(actor.getSelf());
                      return Behaviors.receiveMessage(
                          message -> {
                            throw new IllegalStateException(message);
                          });
                    }),
            until)
        .toCompletableFuture();
  }
}
