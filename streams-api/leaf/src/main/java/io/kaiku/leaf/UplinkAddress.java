package io.kaiku.leaf;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** The identity and the TCP address of an uplink server. */
record UplinkAddress(PeerId id, Component host, int port) {
  private static final List<Protocol> HOSTS =
      List.of(Protocol.IP4, Protocol.IP6, Protocol.DNS, Protocol.DNS4, Protocol.DNS6);
  private static final int MAX_ADDRESSES_PER_FAMILY = 2;

  /** Parses an address, or throws {@link IllegalArgumentException}. */
  static UplinkAddress parse(String text) {
    String form =
        "; write it as `kaiku node` prints it, such as /dns/example.org/tcp/4001/p2p/12D3Koo…";
    List<Component> parts;
    try {
      parts = Multiaddr.parse(text.strip()).components();
    } catch (MalformedException e) {
      throw new IllegalArgumentException(
          "the address of an uplink server is invalid: " + e.getMessage() + form, e);
    }
    if (parts.size() != 3
        || !HOSTS.contains(parts.get(0).protocol())
        || parts.get(1).protocol() != Protocol.TCP
        || parts.get(2).protocol() != Protocol.P2P) {
      throw new IllegalArgumentException(
          "the address of an uplink server needs a host, a TCP port and a PeerId, and nothing else,"
              + " unlike "
              + Multiaddr.of(parts)
              + form);
    }
    return new UplinkAddress(parts.get(2).peerId(), parts.get(0), parts.get(1).port());
  }

  /** Returns at least one address to connect to, those of IPv4 first. */
  List<InetSocketAddress> resolve(long timeoutMs) throws IOException {
    Protocol kind = host.protocol();
    if (kind == Protocol.IP4 || kind == Protocol.IP6) {
      return List.of(new InetSocketAddress(host.ip(), port));
    }
    List<InetAddress> all = lookUp(timeoutMs);
    List<InetSocketAddress> usable =
        Stream.concat(
                ofFamily(kind == Protocol.DNS6 ? List.of() : all, true),
                ofFamily(kind == Protocol.DNS4 ? List.of() : all, false))
            .map(ip -> new InetSocketAddress(ip, port))
            .toList();
    if (usable.isEmpty()) {
      throw new IOException("its name has no address for /" + kind.text());
    }
    return usable;
  }

  private static Stream<InetAddress> ofFamily(List<InetAddress> addresses, boolean ip4) {
    return addresses.stream()
        .filter(ip -> ip instanceof Inet4Address == ip4)
        .limit(MAX_ADDRESSES_PER_FAMILY);
  }

  /** The JDK's resolver has no timeout, so it runs on a thread that can be left behind. */
  private List<InetAddress> lookUp(long timeoutMs) throws IOException {
    var lookup = new FutureTask<>(() -> List.of(InetAddress.getAllByName(host.value().utf8())));
    var thread = new Thread(lookup, "kaiku-leaf-dns");
    thread.setDaemon(true);
    thread.start();
    try {
      return lookup.get(timeoutMs, TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw new IOException("its name cannot be resolved: " + e.getCause(), e);
    } catch (TimeoutException e) {
      throw new IOException("its name was not resolved in time", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the sync was interrupted");
    }
  }

  @Override
  public String toString() {
    return "uplink server " + host + "/tcp/" + port;
  }
}
