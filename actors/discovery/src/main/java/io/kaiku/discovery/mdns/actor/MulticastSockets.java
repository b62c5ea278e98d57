package io.kaiku.discovery.mdns.actor;

import io.kaiku.discovery.mdns.core.MdnsAnnouncement;
import io.kaiku.discovery.mdns.core.MdnsPacket;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.ProtocolFamily;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mDNS sockets: one per network interface and IP version, opened and closed as interfaces
 * appear and disappear. Each is bound to the multicast group, so that unicast packets still reach
 * other mDNS responders on this host.
 */
final class MulticastSockets implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MulticastSockets.class);
  private static final int PORT = 5353;
  private static final int SCAN_INTERVAL_SECONDS = 5;
  private static final int MAX_LINKS = 64;
  private static final List<ProtocolFamily> FAMILIES =
      List.of(StandardProtocolFamily.INET, StandardProtocolFamily.INET6);

  /** The IP TTL by which receivers recognise packets from the local link (RFC 6762, section 11). */
  private static final int MULTICAST_TTL = 255;

  /**
   * A snapshot of an interface with a LAN address. An interface whose addresses change counts as a
   * new link.
   *
   * @param localAddresses all addresses of the interface
   * @param subnets the subnets of its addresses in this IP version
   */
  private record Link(
      String name,
      int index,
      ProtocolFamily family,
      Set<InetAddress> localAddresses,
      Set<IpPrefix> subnets) {}

  private record Socket(DatagramChannel channel, InetSocketAddress group) {}

  private final Runnable onLinkAdded;
  private final Consumer<Bytes> onPacket;
  private final Map<Link, Socket> sockets = new HashMap<>();
  private final Set<Link> failed = new HashSet<>();
  private boolean closed;

  /**
   * The thread that does all work except reading from the sockets. No other thread accesses the
   * fields above.
   */
  private final ScheduledExecutorService worker =
      Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().name("kaiku-mdns").factory());

  /**
   * Starts scanning for interfaces.
   *
   * @param onLinkAdded called when a socket was opened on a new link
   * @param onPacket called for every received packet; may block, which pauses that socket
   */
  MulticastSockets(Runnable onLinkAdded, Consumer<Bytes> onPacket) {
    this.onLinkAdded = onLinkAdded;
    this.onPacket = onPacket;
    var unused =
        worker.scheduleWithFixedDelay(
            this::scanInterfaces, 0, SCAN_INTERVAL_SECONDS, TimeUnit.SECONDS);
  }

  /** Sends on every link the packet, if any, that the function builds from the link's addresses. */
  void send(Function<Set<InetAddress>, Optional<Bytes>> message) {
    try {
      worker.execute(
          () ->
              sockets.forEach(
                  (link, socket) ->
                      message
                          .apply(link.localAddresses())
                          .ifPresent(bytes -> send(socket, bytes))));
    } catch (RejectedExecutionException closed) {
      // The sockets are closed, so the packet is dropped.
    }
  }

  /** Sends the queued packets, then closes the sockets. */
  @Override
  public void close() {
    worker.execute(
        () -> {
          closed = true;
          sockets.values().forEach(MulticastSockets::close);
        });
    worker.shutdown();
  }

  private static void send(Socket socket, Bytes message) {
    try {
      socket.channel().send(message.asByteBuffer(), socket.group());
    } catch (IOException e) {
      close(socket); // the next scan reopens the socket if the interface still exists
    }
  }

  private static void close(Socket socket) {
    try {
      socket.channel().close();
    } catch (IOException e) {
      LOG.debug("failed to close an mDNS socket", e);
    }
  }

  private void scanInterfaces() {
    if (closed) {
      return;
    }
    Set<Link> before = Set.copyOf(sockets.keySet());
    Map<Link, NetworkInterface> links = links();
    for (Link link : before) {
      Socket socket = sockets.get(link);
      if (socket != null && !(links.containsKey(link) && socket.channel().isOpen())) {
        close(socket);
        sockets.remove(link);
      }
    }
    failed.retainAll(links.keySet());
    links.forEach(
        (link, networkInterface) -> {
          if (!sockets.containsKey(link) && sockets.size() < MAX_LINKS) {
            open(link, networkInterface);
          }
        });
    if (!before.containsAll(sockets.keySet())) {
      onLinkAdded.run();
    }
  }

  private void open(Link link, NetworkInterface networkInterface) {
    try {
      boolean ip6 = link.family() == StandardProtocolFamily.INET6;
      DatagramChannel channel = DatagramChannel.open(link.family());
      try {
        InetAddress group = group(ip6, networkInterface);
        channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
        if (channel.supportedOptions().contains(StandardSocketOptions.SO_REUSEPORT)) {
          channel.setOption(StandardSocketOptions.SO_REUSEPORT, true);
        }
        channel.setOption(StandardSocketOptions.IP_MULTICAST_IF, networkInterface);
        channel.setOption(StandardSocketOptions.IP_MULTICAST_TTL, MULTICAST_TTL);
        channel.setOption(StandardSocketOptions.IP_MULTICAST_LOOP, true);
        bind(channel, group);
        channel.join(group, networkInterface);
        sockets.put(link, new Socket(channel, new InetSocketAddress(group, PORT)));
        failed.remove(link);
      } catch (IOException | RuntimeException e) {
        channel.close();
        throw e;
      }
      Thread.ofVirtual().name("kaiku-mdns-" + link.name()).start(() -> read(channel, link));
    } catch (IOException | RuntimeException e) {
      if (failed.add(link)) {
        LOG.warn(
            "mDNS is unavailable on interface {}: {}; check whether another program has bound port"
                + " {} exclusively",
            link.name(),
            e.toString(),
            PORT);
      }
    }
  }

  /** Binds to the group, or to the wildcard address on Windows, which cannot bind to a group. */
  private static void bind(DatagramChannel channel, InetAddress group) throws IOException {
    try {
      channel.bind(new InetSocketAddress(group, PORT));
    } catch (SocketException e) {
      channel.bind(new InetSocketAddress(PORT));
    }
  }

  private static InetAddress group(boolean ip6, NetworkInterface networkInterface)
      throws UnknownHostException {
    byte[] octets = new byte[ip6 ? 16 : 4];
    if (ip6) {
      octets[0] = (byte) 0xff;
      octets[1] = 2;
    } else {
      octets[0] = (byte) 224;
    }
    octets[octets.length - 1] = (byte) 251;
    return ip6
        ? Inet6Address.getByAddress(null, octets, networkInterface)
        : InetAddress.getByAddress(octets);
  }

  /**
   * Reads packets until the socket closes. Packets from outside the link's subnets are dropped,
   * including those that the group delivers from other links.
   */
  private void read(DatagramChannel channel, Link link) {
    ByteBuffer buffer = ByteBuffer.allocate(MdnsPacket.MAX_SIZE);
    try {
      while (channel.isOpen()) {
        InetSocketAddress from = (InetSocketAddress) channel.receive(buffer.clear());
        if (from != null
            && link.subnets().stream().anyMatch(subnet -> subnet.contains(from.getAddress()))) {
          onPacket.accept(Bytes.copyOf(buffer.flip()));
        }
      }
    } catch (IOException e) {
      try {
        channel.close();
      } catch (IOException closing) {
        LOG.debug("failed to close an mDNS socket", closing);
      }
    }
  }

  private static Map<Link, NetworkInterface> links() {
    Map<Link, NetworkInterface> links = new HashMap<>();
    try {
      NetworkInterface.networkInterfaces()
          .forEach(networkInterface -> addLinks(networkInterface, links));
    } catch (SocketException e) {
      LOG.debug("failed to list the network interfaces", e);
    }
    return links;
  }

  private static void addLinks(
      NetworkInterface networkInterface, Map<Link, NetworkInterface> links) {
    try {
      Set<InetAddress> localAddresses = Set.copyOf(networkInterface.inetAddresses().toList());
      if (!networkInterface.isUp()
          || !networkInterface.supportsMulticast()
          || localAddresses.stream().noneMatch(MulticastSockets::isOnLan)) {
        return;
      }
      for (ProtocolFamily family : FAMILIES) {
        Set<IpPrefix> subnets = new HashSet<>();
        for (InterfaceAddress address : networkInterface.getInterfaceAddresses()) {
          if (family.equals(familyOf(address.getAddress()))
              && address.getNetworkPrefixLength() >= 0) {
            subnets.add(IpPrefix.of(address.getAddress(), address.getNetworkPrefixLength()));
          }
        }
        if (!subnets.isEmpty()) {
          links.put(
              new Link(
                  networkInterface.getName(),
                  networkInterface.getIndex(),
                  family,
                  localAddresses,
                  subnets),
              networkInterface);
        }
      }
    } catch (SocketException e) {
      LOG.debug("failed to inspect network interface {}", networkInterface.getName(), e);
    }
  }

  private static ProtocolFamily familyOf(InetAddress ip) {
    return ip instanceof Inet4Address ? StandardProtocolFamily.INET : StandardProtocolFamily.INET6;
  }

  private static boolean isOnLan(InetAddress ip) {
    return MdnsAnnouncement.isOnLan(Multiaddr.of(ip, Protocol.TCP, 1));
  }
}
