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
 * The multicast groups of mDNS on all links of a LAN, which come and go: a socket for each link and
 * IP version. It is bound to the group, so that what is sent to another responder on this machine
 * still reaches that one.
 */
final class MulticastSockets implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MulticastSockets.class);
  private static final int PORT = 5353;
  private static final int LOOK_SECONDS = 5;
  private static final int MAX_LINKS = 64;
  private static final List<ProtocolFamily> FAMILIES =
      List.of(StandardProtocolFamily.INET, StandardProtocolFamily.INET6);

  /** What is told and heard must not pass a router (RFC 6762 section 11). */
  private static final int HOPS = 255;

  /**
   * An interface that has an address of a LAN, as it is now; with other addresses it is another
   * one.
   *
   * @param own all its addresses
   * @param networks on which those of the family lie
   */
  private record Link(
      String name,
      int index,
      ProtocolFamily family,
      Set<InetAddress> own,
      Set<IpPrefix> networks) {}

  private record Socket(DatagramChannel channel, InetSocketAddress group) {}

  private final Runnable joined;
  private final Consumer<Bytes> heard;
  private final Map<Link, Socket> sockets = new HashMap<>();
  private final Set<Link> failed = new HashSet<>();
  private boolean closed;

  /** All but reading is done here, one after the other. */
  private final ScheduledExecutorService worker =
      Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().name("kaiku-mdns").factory());

  /**
   * Begins to look for links.
   *
   * @param joined called when there is a new one
   * @param heard takes each message of others, and may block
   */
  MulticastSockets(Runnable joined, Consumer<Bytes> heard) {
    this.joined = joined;
    this.heard = heard;
    var unused = worker.scheduleWithFixedDelay(this::look, 0, LOOK_SECONDS, TimeUnit.SECONDS);
  }

  /** Sends to all links what is to be told to hosts that see these addresses of ours. */
  void send(Function<Set<InetAddress>, Optional<Bytes>> message) {
    try {
      worker.execute(
          () ->
              sockets.forEach(
                  (link, socket) ->
                      message.apply(link.own()).ifPresent(told -> send(socket, told))));
    } catch (RejectedExecutionException closed) {
      // nobody is to be told anything any more
    }
  }

  /** Sends what was to be sent, and leaves. */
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
      close(socket); // it is opened anew if the link is still there
    }
  }

  private static void close(Socket socket) {
    try {
      socket.channel().close();
    } catch (IOException e) {
      LOG.debug("a socket of mDNS did not close", e);
    }
  }

  private void look() {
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
        (link, at) -> {
          if (!sockets.containsKey(link) && sockets.size() < MAX_LINKS) {
            open(link, at);
          }
        });
    if (!before.containsAll(sockets.keySet())) {
      joined.run();
    }
  }

  private void open(Link link, NetworkInterface at) {
    try {
      boolean ip6 = link.family() == StandardProtocolFamily.INET6;
      DatagramChannel channel = DatagramChannel.open(link.family());
      try {
        InetAddress group = group(ip6, at);
        channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
        if (channel.supportedOptions().contains(StandardSocketOptions.SO_REUSEPORT)) {
          channel.setOption(StandardSocketOptions.SO_REUSEPORT, true);
        }
        channel.setOption(StandardSocketOptions.IP_MULTICAST_IF, at);
        channel.setOption(StandardSocketOptions.IP_MULTICAST_TTL, HOPS);
        channel.setOption(StandardSocketOptions.IP_MULTICAST_LOOP, true);
        bind(channel, group);
        channel.join(group, at);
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
            "cannot look for peers at {}: {}; does another program keep port {} for itself?",
            link.name(),
            e.toString(),
            PORT);
      }
    }
  }

  /** Windows does not bind to a group. */
  private static void bind(DatagramChannel channel, InetAddress group) throws IOException {
    try {
      channel.bind(new InetSocketAddress(group, PORT));
    } catch (SocketException e) {
      channel.bind(new InetSocketAddress(PORT));
    }
  }

  private static InetAddress group(boolean ip6, NetworkInterface at) throws UnknownHostException {
    byte[] octets = new byte[ip6 ? 16 : 4];
    if (ip6) {
      octets[0] = (byte) 0xff;
      octets[1] = 2;
    } else {
      octets[0] = (byte) 224;
    }
    octets[octets.length - 1] = (byte) 251;
    return ip6 ? Inet6Address.getByAddress(null, octets, at) : InetAddress.getByAddress(octets);
  }

  /** Hosts beyond the link are not heard, nor those of others, which a group may bring too. */
  private void read(DatagramChannel channel, Link link) {
    ByteBuffer buffer = ByteBuffer.allocate(MdnsPacket.MAX_SIZE);
    try {
      while (channel.isOpen()) {
        InetSocketAddress from = (InetSocketAddress) channel.receive(buffer.clear());
        if (from != null
            && link.networks().stream().anyMatch(near -> near.contains(from.getAddress()))) {
          heard.accept(Bytes.copyOf(buffer.flip()));
        }
      }
    } catch (IOException e) {
      try {
        channel.close();
      } catch (IOException closing) {
        LOG.debug("a socket of mDNS did not close", closing);
      }
    }
  }

  private static Map<Link, NetworkInterface> links() {
    Map<Link, NetworkInterface> links = new HashMap<>();
    try {
      NetworkInterface.networkInterfaces().forEach(at -> addLinks(at, links));
    } catch (SocketException e) {
      LOG.debug("the interfaces of this machine are not known", e);
    }
    return links;
  }

  private static void addLinks(NetworkInterface at, Map<Link, NetworkInterface> links) {
    try {
      Set<InetAddress> own = Set.copyOf(at.inetAddresses().toList());
      if (!at.isUp()
          || !at.supportsMulticast()
          || own.stream().noneMatch(MulticastSockets::isOnLan)) {
        return;
      }
      for (ProtocolFamily family : FAMILIES) {
        Set<IpPrefix> networks = new HashSet<>();
        for (InterfaceAddress one : at.getInterfaceAddresses()) {
          if (family.equals(familyOf(one.getAddress())) && one.getNetworkPrefixLength() >= 0) {
            networks.add(IpPrefix.of(one.getAddress(), one.getNetworkPrefixLength()));
          }
        }
        if (!networks.isEmpty()) {
          links.put(new Link(at.getName(), at.getIndex(), family, own, networks), at);
        }
      }
    } catch (SocketException e) {
      LOG.debug("{} is gone", at.getName(), e);
    }
  }

  private static ProtocolFamily familyOf(InetAddress ip) {
    return ip instanceof Inet4Address ? StandardProtocolFamily.INET : StandardProtocolFamily.INET6;
  }

  private static boolean isOnLan(InetAddress ip) {
    return MdnsAnnouncement.isOnLan(Multiaddr.of(ip, Protocol.TCP, 1));
  }
}
