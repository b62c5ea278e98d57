package io.kaiku.nat.address.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.nat.udp.UdpClient;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.reach.nat.StunMessage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** Runs the tests of a {@link NatDiagnosis} on blocking IPv4 sockets. */
public final class StunClient implements NatDiagnosis.Sockets {
  private final Map<Integer, DatagramSocket> sockets = new HashMap<>();

  private StunClient() {}

  /**
   * Runs the tests. Blocks for several seconds plus {@code lifetime}.
   *
   * @throws java.util.concurrent.CompletionException if the name of a server cannot be resolved
   */
  public static NatDiagnosis diagnose(
      NameResolver resolver, List<Multiaddr> servers, Duration lifetime) {
    List<Multiaddr> resolved =
        servers.stream()
            .flatMap(
                server -> resolve(resolver, server, true).toCompletableFuture().join().stream())
            .toList();
    StunClient client = new StunClient();
    try {
      return NatDiagnosis.of(resolved, lifetime, client, new SecureRandom());
    } finally {
      client.sockets.values().forEach(DatagramSocket::close);
    }
  }

  /** Resolves a server to an IPv4 address if {@code ip4}, and otherwise to an IPv6 address. */
  static CompletionStage<Optional<Multiaddr>> resolve(
      NameResolver resolver, Multiaddr server, boolean ip4) {
    CompletionStage<List<Multiaddr>> all =
        server.ip().isPresent()
            ? CompletableFuture.completedFuture(List.of(server))
            : resolver.resolve(server, 16);
    return all.thenApply(
        resolved ->
            resolved.stream().filter(address -> address.has(Protocol.IP4) == ip4).findFirst());
  }

  @Override
  public Multiaddr local(int socket, Multiaddr to) {
    try {
      return Multiaddr.of(
          UdpClient.sourceAddressFor(to.ip().orElseThrow()),
          Protocol.UDP,
          socket(socket).getLocalPort());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Optional<StunMessage> exchange(
      int from, Multiaddr to, StunMessage.Request request, int at) {
    var destination = new InetSocketAddress(to.ip().orElseThrow(), Port.numberOf(to));
    try {
      return UdpClient.request(
          socket(from),
          destination,
          request.encoded(),
          socket(at),
          (sender, packet) ->
              StunMessage.read(packet).filter(message -> message.id().equals(request.id())));
    } catch (IOException unreachable) {
      return Optional.empty();
    }
  }

  @Override
  public void idle(Duration time) {
    new CompletableFuture<>()
        .completeOnTimeout(time, time.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  private DatagramSocket socket(int number) throws IOException {
    DatagramSocket socket = sockets.get(number);
    if (socket == null) {
      socket = new DatagramSocket();
      sockets.put(number, socket);
    }
    return socket;
  }
}
