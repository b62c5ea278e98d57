package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.kernel.proxy.ProxyUrl.Credentials;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.websocket.Encapsulation;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;

/**
 * TCP channels through a SOCKS5 proxy, to IP addresses, DNS names, onion services and I2P hosts.
 * The proxy is the only address to which such a channel ever connects. It listens only on loopback,
 * for the connections that an onion service or an I2P tunnel forwards.
 */
public final class Socks5ChannelType implements ChannelType {
  /**
   * Stands for the socket addresses of connections. Every caller comes from 127.0.0.1, but must get
   * neither the trust of loopback nor the limits of one IP address, and must not learn local ports.
   */
  private static final Multiaddr ANONYMOUS = Multiaddr.of("/dns/anonymous.invalid/tcp/0");

  /** A {@code /garlic32} address needs no port, but SOCKS does. */
  private static final int DEFAULT_I2P_PORT = 80;

  private static final Pattern HOST_NAME = Pattern.compile("[\\w.-]{1,255}");

  private final TcpChannelType tcp;
  private final ProxyUrl proxy;
  private final Credentials credentials;
  private final TimeoutConfig timeouts;

  /**
   * Creates the type for one peer. Unless the URL has credentials, it presents random ones, because
   * Tor gives different credentials different circuits.
   */
  public Socks5ChannelType(TcpChannelType tcp, ProxyUrl proxy, TimeoutConfig timeouts) {
    this.tcp = tcp;
    this.proxy = proxy;
    this.credentials = proxy.credentials().orElseGet(() -> new Credentials(random(), random()));
    this.timeouts = timeouts;
  }

  @Override
  public String name() {
    return tcp.name();
  }

  @Override
  public boolean isProxied() {
    return true;
  }

  @Override
  public boolean listens(Multiaddr address) {
    return address.scope() == AddressScope.LOOPBACK && tcp.connectAddress(address).isPresent();
  }

  @Override
  public Optional<SocketAddress> connectAddress(Multiaddr address) {
    return target(address).map(supported -> proxy.address());
  }

  @Override
  public boolean canCloseWhileConnecting() {
    return true;
  }

  @Override
  public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return tcp.bindAddress(address);
  }

  @Override
  public Multiaddr addressOf(SocketAddress socket) {
    return ANONYMOUS;
  }

  @Override
  public List<Multiaddr> listenAddresses(SocketAddress bound) {
    return tcp.listenAddresses(bound);
  }

  /** Ignores the local port of the dial, which the target would not see. */
  @Override
  public void configure(Bootstrap bootstrap, Dial dial) {
    tcp.configure(bootstrap, dial.from(Dial.ANY_PORT));
  }

  @Override
  public void configure(ServerBootstrap bootstrap, SocketAddress socketAddress) {
    tcp.configure(bootstrap, socketAddress);
  }

  @Override
  public void connect(Channel channel, Dial dial, Runnable connect) {
    InetSocketAddress target = target(Encapsulation.withoutSuffix(dial.address())).orElseThrow();
    channel.pipeline().addFirst(new Socks5Handshake(proxy, credentials, target, timeouts));
    connect.run();
  }

  /**
   * Returns a plain {@link SocketException}, so that the failure is not held against the target.
   */
  @Override
  public Throwable connectFailure(Throwable cause) {
    return new SocketException(
        "the proxy "
            + proxy
            + " is unreachable: "
            + TransportException.describe(cause)
            + "; start it, or correct "
            + ProxyUrl.SETTING);
  }

  /** Returns the host and port to request from the proxy, without resolving a name. */
  private static Optional<InetSocketAddress> target(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    boolean hasPort = parts.size() == 2 && parts.get(1).protocol() == Protocol.TCP;
    if (!hasPort && parts.size() != 1) {
      return Optional.empty();
    }
    Component host = parts.getFirst();
    int port = hasPort ? parts.get(1).port() : 0;
    return switch (host.protocol()) {
      case IP4, IP6 ->
          hasPort ? Optional.of(new InetSocketAddress(host.ip(), port)) : Optional.empty();
      case DNS, DNS4, DNS6 -> hasPort ? name(host.text(), port) : Optional.empty();
      case GARLIC32 -> name(host.text() + ".b32.i2p", hasPort ? port : DEFAULT_I2P_PORT);
      case ONION3 -> hasPort ? Optional.empty() : onion(host.text());
      default -> Optional.empty();
    };
  }

  private static Optional<InetSocketAddress> onion(String hostAndPort) {
    int colon = hostAndPort.indexOf(':');
    return name(
        hostAndPort.substring(0, colon) + ".onion",
        Integer.parseInt(hostAndPort.substring(colon + 1)));
  }

  private static Optional<InetSocketAddress> name(String host, int port) {
    return HOST_NAME.matcher(host).matches()
        ? Optional.of(InetSocketAddress.createUnresolved(host, port))
        : Optional.empty();
  }

  private static Bytes random() {
    return Bytes.utf8(UUID.randomUUID().toString());
  }
}
