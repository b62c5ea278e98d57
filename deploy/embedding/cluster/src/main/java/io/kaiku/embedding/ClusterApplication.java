package io.kaiku.embedding;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.cluster.Cluster;

/**
 * A Pekko cluster node that runs one bus in Kaiku's own actor system and one in the cluster's. With
 * the argument {@code bus-first}, a bus starts before the cluster does.
 */
public final class ClusterApplication {
  private ClusterApplication() {}

  public static void main(String[] args) {
    if (List.of(args).contains("bus-first")) {
      exchangeInOwnSystem();
    }
    ActorSystem<Void> host = ActorSystem.create(Behaviors.empty(), "host");
    try {
      Cluster cluster = Cluster.get(host);
      CompletableFuture<Boolean> up = new CompletableFuture<>();
      cluster.registerOnMemberUp((Runnable) () -> up.complete(true));
      cluster.join(cluster.selfAddress());
      Exchange.await(up);

      exchangeInOwnSystem();
      EventBusBuilder shared = EventBus.builder().listen(Exchange.QUIC);
      shared.peer().system(host);
      try (EventBus bus = shared.startBlocking()) {
        Exchange.with(bus);
      }
      System.out.println("the cluster member is " + cluster.selfMember().status());
    } finally {
      host.terminate();
    }
  }

  private static void exchangeInOwnSystem() {
    try (EventBus bus = EventBus.builder().listen(Exchange.QUIC).startBlocking()) {
      if (bus.peer().system().address().hasGlobalScope()) {
        throw new IllegalStateException(
            "Kaiku started a second cluster node at " + bus.peer().system().address());
      }
      Exchange.with(bus);
    }
  }
}
