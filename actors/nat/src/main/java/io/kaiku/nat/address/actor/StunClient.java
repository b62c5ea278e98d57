package io.kaiku.nat.address.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.nat.udp.Udp;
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

/** Makes a {@link NatDiagnosis} on real sockets, over IPv4. */
public final class StunClient implements NatDiagnosis.Sockets {
  private final Map<Integer, DatagramSocket> sockets = new HashMap<>();

  private StunClient() {}

  /**
   * Runs the tests; blocks for some seconds, and for {@code lifetime}.
   *
   * @throws java.util.concurrent.CompletionException if the name of a server cannot be resolved
   */
  public static NatDiagnosis run(NameResolver names, List<Multiaddr> servers, Duration lifetime) {
    List<Multiaddr> found =
        servers.stream()
            .flatMap(server -> resolve(names, server, true).toCompletableFuture().join().stream())
            .toList();
    StunClient tests = new StunClient();
    try {
      return NatDiagnosis.of(found, lifetime, tests, new SecureRandom());
    } finally {
      tests.sockets.values().forEach(DatagramSocket::close);
    }
  }

  /** An address of a server, of IPv4 or else of IPv6. */
  static CompletionStage<Optional<Multiaddr>> resolve(
      NameResolver names, Multiaddr server, boolean ip4) {
    CompletionStage<List<Multiaddr>> all =
        server.ip().isPresent()
            ? CompletableFuture.completedFuture(List.of(server))
            : names.resolve(server, 16);
    return all.thenApply(
        found -> found.stream().filter(at -> at.has(Protocol.IP4) == ip4).findFirst());
  }

  @Override
  public Multiaddr local(int socket, Multiaddr to) {
    try {
      return Multiaddr.of(
          Udp.sourceAddressFor(to.ip().orElseThrow()), Protocol.UDP, socket(socket).getLocalPort());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Optional<StunMessage> exchange(
      int from, Multiaddr to, StunMessage.Request request, int at) {
    var there = new InetSocketAddress(to.ip().orElseThrow(), Port.numberOf(to));
    try {
      return Udp.request(
          socket(from),
          there,
          request.encoded(),
          socket(at),
          (sender, packet) ->
              StunMessage.read(packet).filter(read -> read.id().equals(request.id())));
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
