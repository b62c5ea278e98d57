package io.kaiku.lab.bench.bus;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.lab.bench.rival.PekkoMember;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.util.List;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.pubsub.DistributedPubSub;
import org.apache.pekko.cluster.pubsub.DistributedPubSubMediator;
import org.eclipse.jetty.server.Handler;

/** A member of a Pekko cluster that uses Distributed Publish Subscribe over Artery with TLS. */
final class PekkoClient implements BusClient {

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
    system = PekkoMember.start(seed, credentials, "");
    mediator = DistributedPubSub.get(system).mediator();
  }

  @Override
  public String address() {
    return PekkoMember.addressOf(system);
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
