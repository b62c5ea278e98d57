import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Published;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Overflow;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** A service written for a7ac413. It uses each member that has been deprecated since. */
public final class Program {
  public record Order(String id, long cents) {}

  private static final String SETTINGS =
      """
      kaiku.peers.network = shop
      kaiku.streams.publish { max-wait = 30s, settle = 2s }
      kaiku.swarm.limits.prefix.networks = [{ prefix = "10.0.0.0/8", connections = 100 }]
      """;

  public static void main(String[] args) throws Exception {
    try (EventBus eu = start("eu");
        EventBus us = start("us", eu.peer().addresses().getFirst().toString())) {
      publish(eu, us);
      construct(eu.peer());
    }
  }

  private static EventBus start(String dataCentre, String... seeds) {
    return EventBus.builder()
        .config(SETTINGS)
        .dataCentre(dataCentre)
        .listen("/ip4/127.0.0.1/tcp/0")
        .seeds(seeds)
        .startBlocking();
  }

  private static void publish(EventBus from, EventBus to) throws Exception {
    var remote = new CompletableFuture<Order>();
    var own = new CompletableFuture<Order>();
    to.topic("orders", Codec.json(Order.class)).subscribe(event -> remote.complete(event.value()));
    EventTopic<Order> orders = from.topic("orders", Codec.json(Order.class));
    orders.subscribe(Buffer.of(Overflow.FAIL).withOwn(), event -> own.complete(event.value()));
    await(orders.ready());

    Order order = new Order("42", 19_99);
    Published published = await(orders.publish(order));
    expect(1, published.peers());
    expect(order, await(remote));
    expect(order, await(own));

    Handed handed = await(orders.raw().publish(Bytes.utf8("{}")));
    expect(List.of(to.peer().id()), handed.peers());
    expect(List.of(), handed.others());
  }

  private static void construct(Peer peer) throws Exception {
    PeerId id = peer.id();
    expect(3, new Published(3, new TreeSet<>(), 5).peers());
    Handed handed = new Handed(Bytes.utf8("id"), List.of(), List.of(id));
    expect(List.of(), handed.peers());
    expect(List.of(id), handed.others());
    expect(id, new PeerChange.Disconnected(id).peer());
    expect("reset", new PeerSubstream.End(false, ErrorCode.NO_ERROR, "reset", true).sentence());
    expect(true, new KaikuException.Overflowed("orders", "full").getMessage().contains("full"));
    KaikuException failure = new KaikuException.NotHeard("orders", 10, "no peers");
    expect("kaiku.streams.publish.max-wait", failure.setting());

    Multiaddr address = Multiaddr.parse("/ip4/10.0.0.1/tcp/1/ip4/10.0.0.2/tcp/1");
    expect("/ip4/10.0.0.1/tcp/1/ip4/10.0.0.2", address.decapsulate(Multiaddr.parse("/tcp/1")) + "");
    expect(address, address.decapsulate(Multiaddr.parse("/tcp/2")));
  }

  private static <T> T await(CompletionStage<T> stage) throws Exception {
    return stage.toCompletableFuture().get(1, TimeUnit.MINUTES);
  }

  private static void expect(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", but got " + actual);
    }
  }
}
