package io.kaiku.node.protocol;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.node.guide.Census;
import io.kaiku.node.guide.Census.Count;
import io.kaiku.node.guide.Census.Exchange;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.TestSwarm;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class ChildrenTest {
  @AutoClose("shutdownTestKit")
  private final ActorTestKit kit = ActorTestKit.create();

  private final TestProbe<String> probe = kit.createTestProbe();
  private final ActorRef<Consumer<Children>> parent =
      kit.spawn(
          Behaviors.setup(
              actor -> {
                Children children = new Children(actor, 2);
                probe.ref().tell("parent started");
                return Behaviors.receive(
                    (unused, step) -> {
                      step.accept(children);
                      return Behaviors.same();
                    });
              }));

  /** Reports its start and each message to the probe, and throws on request. */
  private Behavior<String> echoChild(String name) {
    return Behaviors.setup(
        actor -> {
          probe.ref().tell(name + " started");
          return Behaviors.receiveMessage(
              word -> {
                if (word.equals("throw")) {
                  throw new IllegalStateException("as requested");
                }
                probe.ref().tell(name + " " + word);
                return Behaviors.same();
              });
        });
  }

  private void tell(String name, String word) {
    parent.tell(
        children -> {
          Optional<ActorRef<String>> child = children.child(name, () -> echoChild(name));
          child.ifPresentOrElse(ref -> ref.tell(word), () -> probe.ref().tell("no room: " + name));
        });
  }

  private void expect(String... words) {
    for (String word : words) {
      probe.expectMessage(word);
    }
  }

  @Test
  void childrenRestartAloneAndAreLimitedInNumber() {
    tell("a topic / of any näme", "one");
    expect("parent started", "a topic / of any näme started", "a topic / of any näme one");
    tell("b", "one");
    expect("b started", "b one");
    tell("c", "one");
    expect("no room: c");

    tell("b", "throw");
    expect("b started");
    tell("b", "two");
    expect("b two");
    tell("a topic / of any näme", "two");
    expect("a topic / of any näme two");

    parent.tell(children -> children.retire("b", "goodbye"));
    expect("b goodbye");
    tell("c", "one");
    expect("c started", "c one");
  }

  @Test
  void childSendsRequestsThroughTheCarrierOfItsParent() {
    ProtocolContext context = new TestSwarm().context("census");
    PeerId neighbour = Keys.of(2).peerId();
    Carrier<Exchange> carrier =
        new Carrier<>() {
          @Override
          public CompletionStage<Exchange> ask(PeerId to, Exchange request) {
            probe
                .ref()
                .tell("request to " + (to.equals(neighbour) ? "the neighbour" : "another peer"));
            return CompletableFuture.completedFuture(new Exchange.Response(List.of()));
          }

          @Override
          public void start(Host<Exchange> host) {}

          @Override
          public void peerUp(PeerId peer, PeerLink link) {}

          @Override
          public void peerDown(PeerId peer) {}

          @Override
          public void flush(Runnable flushed) {}

          @Override
          public void stop() {}
        };
    expect("parent started");
    parent.tell(
        children ->
            children
                .child(
                    "count",
                    () ->
                        MachineActor.child(
                            Count.class,
                            context,
                            () -> Census.from(context.localPeer(), List.of(neighbour)),
                            new Carrier.Shared<>(carrier, null),
                            counted -> {
                              probe.ref().tell("counted " + counted.peers());
                              return false;
                            }))
                .orElseThrow()
                .tell(new Count()));

    expect("request to the neighbour", "counted 2");
  }
}
