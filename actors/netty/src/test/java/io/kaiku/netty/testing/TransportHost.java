package io.kaiku.netty.testing;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.Transport;
import java.util.SplittableRandom;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Function;

/** A test peer: an identity with one transport and two protocols. */
public final class TransportHost implements AutoCloseable {
  /** A protocol that echoes its input. */
  public static final String ECHO = "/echo/1.0.0";

  /** A protocol whose substreams are queued untouched for {@link #nextKept}. */
  public static final String KEEP = "/keep/1.0.0";

  private final Identity identity;
  private final Transport transport;
  private final LinkedBlockingQueue<Connection> inbound = new LinkedBlockingQueue<>();
  private final LinkedBlockingQueue<Substream> kept = new LinkedBlockingQueue<>();

  /** Creates a host whose key is derived from the seed. */
  public TransportHost(long seed, Function<Identity, Transport> transports) {
    this.identity = Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
    this.transport = transports.apply(identity);
  }

  public Transport transport() {
    return transport;
  }

  public Identity identity() {
    return identity;
  }

  public PeerId peerId() {
    return identity.peerId();
  }

  /** Listens and serves all inbound connections. */
  public Listener listen(Multiaddr address) {
    return listen(address, AdmissionGate.OPEN, connection -> connection.accept(handler()));
  }

  /** Listens behind an admission gate, and passes each connection to a consumer. */
  public Listener listen(Multiaddr address, AdmissionGate gate, Consumer<Connection> each) {
    return Wait.value(
        transport.listen(
            address,
            gate.toInbound(
                connection -> {
                  each.accept(connection);
                  inbound.add(connection);
                })));
  }

  /** Serves an inbound connection, and queues it for {@link #nextInbound}. */
  public void accept(Connection connection) {
    connection.accept(handler());
    inbound.add(connection);
  }

  /** Dials a listener, and serves inbound substreams on the new connection. */
  public Connection dial(Listener listener, PeerId expected) {
    Multiaddr address = listener.addresses().getFirst();
    Connection connection =
        Wait.value(transport.dial(Dial.to(address).expecting(expected)).connection());
    connection.accept(handler());
    return connection;
  }

  /** Waits for the next inbound connection. */
  public Connection nextInbound() {
    return next(inbound);
  }

  /** Waits for the next {@link #KEEP} substream. */
  public Substream nextKept() {
    return next(kept);
  }

  /** Returns a handler for {@link #ECHO} and {@link #KEEP}. */
  public SubstreamHandler handler() {
    return new SubstreamHandler() {
      @Override
      public boolean supports(String protocol) {
        return protocol.equals(ECHO) || protocol.equals(KEEP);
      }

      @Override
      public void opened(Substream substream) {
        if (substream.protocol().equals(ECHO)) {
          substream.inbound().subscribe(substream.outbound());
        } else {
          kept.add(substream);
        }
      }
    };
  }

  @Override
  public void close() {
    Wait.value(transport.close());
  }

  private static <T> T next(LinkedBlockingQueue<T> queue) {
    Wait.until("something arrives", () -> !queue.isEmpty());
    return queue.remove();
  }
}
