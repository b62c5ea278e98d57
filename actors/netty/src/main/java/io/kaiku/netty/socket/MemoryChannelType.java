package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.netty.config.NettyConfig.SocketConfig;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.ChannelOption;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalChannel;
import io.netty.channel.local.LocalServerChannel;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;

/**
 * In-process channels at {@code /memory/<n>}. Listening on {@code /memory/0} picks a free number.
 */
public final class MemoryChannelType implements ChannelType {
  private static final String PREFIX = "kaiku-memory-";

  /**
   * Source of automatically assigned numbers. It starts far above any number that a user would
   * choose.
   */
  private static final AtomicLong NEXT_EPHEMERAL = new AtomicLong(1L << 48);

  private final SocketConfig config;

  /** Creates the type with the same write water marks as sockets have. */
  public MemoryChannelType(SocketConfig config) {
    this.config = config;
  }

  @Override
  public String name() {
    return "memory";
  }

  @Override
  public boolean listens(Multiaddr address) {
    return number(address).isPresent();
  }

  @Override
  public Optional<SocketAddress> connectAddress(Multiaddr address) {
    return number(address).map(MemoryChannelType::local);
  }

  @Override
  public boolean canCloseWhileConnecting() {
    return false;
  }

  @Override
  public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    long wanted = number(address).orElse(0L);
    return CompletableFuture.completedFuture(
        local(wanted == 0 ? NEXT_EPHEMERAL.incrementAndGet() : wanted));
  }

  @Override
  public Multiaddr addressOf(SocketAddress socket) {
    String id = ((LocalAddress) socket).id();
    return Multiaddr.of("/memory/" + id.substring(PREFIX.length()));
  }

  @Override
  public List<Multiaddr> listenAddresses(SocketAddress bound) {
    return List.of(addressOf(bound));
  }

  @Override
  public void configure(Bootstrap bootstrap, Dial dial) {
    bootstrap
        .channel(LocalChannel.class)
        .localAddress(local(NEXT_EPHEMERAL.incrementAndGet()))
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, config.waterMark());
  }

  @Override
  public void configure(ServerBootstrap bootstrap, SocketAddress socketAddress) {
    bootstrap
        .channel(LocalServerChannel.class)
        .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, config.waterMark());
  }

  private static LocalAddress local(long number) {
    return new LocalAddress(PREFIX + Long.toUnsignedString(number));
  }

  private static Optional<Long> number(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    return parts.size() == 1 && parts.get(0).protocol() == Protocol.MEMORY
        ? Optional.of(parts.get(0).value().beLong(0))
        : Optional.empty();
  }
}
