package io.kaiku.lab.bench.bus;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.CommandFutures;
import java.util.List;
import java.util.Map;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.pubsub.DistributedPubSub;
import org.apache.pekko.cluster.pubsub.DistributedPubSubMediator;
import org.eclipse.jetty.server.Handler;

/** A member of a Pekko cluster that uses Distributed Publish Subscribe over Artery with TLS. */
final class PekkoClient implements BusClient {
  private static final String SSL = "pekko.remote.artery.ssl.config-ssl-engine.";
  private static final long TIMEOUT_S = 30;

  private final ActorSystem system;
  private final ActorRef mediator;
  private final List<String> topics;

  /** Passes the events that it receives to a handler. */
  private static final class Subscriber extends AbstractActor {
    private final Handler handler;

    Subscriber(Handler handler) {
      this.handler = handler;
    }

    @Override
    public Receive createReceive() {
      return receiveBuilder()
          .match(byte[].class, payload -> handler.on(payload, 0, payload.length))
          .build();
    }
  }

  /** Starts a member. The seed is empty for the first one. */
  PekkoClient(String seed, TlsCredentials credentials, List<String> topics) {
    this.topics = topics;
    String keyStore = credentials.keyStore().toString();
    Config keys =
        ConfigFactory.parseMap(
            Map.of(
                SSL + "key-store", keyStore,
                SSL + "trust-store", keyStore,
                SSL + "key-password", TlsCredentials.PASSWORD,
                SSL + "key-store-password", TlsCredentials.PASSWORD,
                SSL + "trust-store-password", TlsCredentials.PASSWORD));
    Config settings = ConfigFactory.parseResources(PekkoClient.class, "pekko.conf");
    system = ActorSystem.create("bench", ConfigFactory.load(keys.withFallback(settings)));
    mediator = DistributedPubSub.get(system).mediator();
    Cluster.get(system)
        .joinSeedNodes(List.of(AddressFromURIString.parse(seed.isEmpty() ? address() : seed)));
  }

  @Override
  public String address() {
    return Cluster.get(system).selfAddress().toString();
  }

  @Override
  public void publish(int topic, byte[] payload) {
    mediator.tell(
        new DistributedPubSubMediator.Publish(topics.get(topic), payload), ActorRef.noSender());
  }

  @Override
  public void publishAndWait(int topic, byte[] payload) {
    throw new UnsupportedOperationException("Pekko does not acknowledge a publish");
  }

  @Override
  public void subscribe(Handler handler) {
    ActorRef subscriber =
        system.actorOf(Props.create(Subscriber.class, () -> new Subscriber(handler)));
    for (String topic : topics) {
      mediator.tell(new DistributedPubSubMediator.Subscribe(topic, subscriber), subscriber);
    }
  }

  @Override
  public void close() {
    var unused = system.terminate();
    CommandFutures.await(system.getWhenTerminated(), "stopping Pekko", TIMEOUT_S);
  }
}
