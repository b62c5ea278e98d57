package io.kaiku.lab.bench.rpc;

import io.kaiku.lab.bench.rival.PekkoMember;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.sharding.ClusterSharding;
import org.apache.pekko.cluster.sharding.ClusterShardingSettings;
import org.apache.pekko.cluster.sharding.ShardRegion;
import org.apache.pekko.pattern.Patterns;

/** Echoing entities in Pekko Cluster Sharding. Their ID is taken from the request's bytes. */
final class ShardingEcho implements EchoService {
  private static final String ROLE = "replica";
  private static final int SHARDS = 64;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final ActorSystem system;
  private final ShardRegion.MessageExtractor extractor;

  private static final class Entity extends AbstractActor {
    @Override
    public Receive createReceive() {
      return receiveBuilder()
          .match(byte[].class, request -> getSender().tell(request, ActorRef.noSender()))
          .build();
    }
  }

  ShardingEcho(String seed, TlsCredentials credentials, int entities, boolean isClient) {
    system =
        PekkoMember.start(
            seed,
            credentials,
            String.format(
                Locale.ROOT,
                "pekko.cluster { roles = [%s], sharding.role = %s, role.%s.min-nr-of-members = %d"
                    + " }",
                isClient ? "" : ROLE,
                ROLE,
                ROLE,
                RpcWorker.REPLICAS));
    extractor =
        new ShardRegion.HashCodeMessageExtractor(SHARDS) {
          @Override
          public String entityId(Object request) {
            return EchoService.keyOf((byte[]) request, entities);
          }
        };
  }

  @Override
  public String serve() {
    ClusterSharding.get(system)
        .start(
            NAME,
            Props.create(Entity.class, Entity::new),
            ClusterShardingSettings.create(system),
            extractor);
    return PekkoMember.addressOf(system);
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) {
    ActorRef region = ClusterSharding.get(system).startProxy(NAME, Optional.of(ROLE), extractor);
    Function<byte[], CompletionStage<byte[]>> echo =
        request -> Patterns.ask(region, request, TIMEOUT).thenApply(byte[].class::cast);
    var unused =
        echo.apply(new byte[Long.BYTES]).toCompletableFuture().join(); // The cluster has formed.
    return echo;
  }
}
