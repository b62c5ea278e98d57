package io.kaiku.reach.nat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import io.kaiku.reach.nat.StunMessage.Request;
import io.kaiku.reach.nat.StunMessage.Response;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.random.RandomGenerator;

/**
 * The UDP behavior of the NAT in front of this host, as measured with STUN servers (RFC 5780,
 * section 4).
 *
 * @param hosts the public IP addresses that the servers reported; empty if no server responded
 * @param nat the mapping and filtering behavior
 * @param keepsPorts whether the external port equals the internal port
 * @param hairpin whether hosts behind the NAT can reach each other at its public address
 * @param outlived the longest idle time that a mapping survived; zero if none was tested
 * @param expired the shortest idle time after which a mapping had expired, if any
 * @param remarks notes on tests that could not be run and on inconsistent results
 */
public record NatDiagnosis(
    List<InetAddress> hosts,
    Nat nat,
    boolean keepsPorts,
    boolean hairpin,
    Duration outlived,
    Optional<Duration> expired,
    List<String> remarks) {

  /** The UDP sockets that the tests use. Each has a number and is opened on first use. */
  public interface Sockets {
    /** Returns the local address from which a socket sends to a destination. */
    Multiaddr local(int socket, Multiaddr to);

    /**
     * Sends a request from socket {@code from}, with retransmissions, and returns the first message
     * with the same transaction id that arrives on socket {@code at}, or empty after a timeout.
     */
    Optional<StunMessage> exchange(int from, Multiaddr to, Request request, int at);

    /** Blocks for the given time. */
    void idle(Duration time);
  }

  /**
   * Runs the tests in sequence on the calling thread.
   *
   * @param lifetime the longest idle time with which a mapping is tested; the tests take about that
   *     much longer. Zero skips this test
   */
  public static NatDiagnosis of(
      List<Multiaddr> servers, Duration lifetime, Sockets sockets, RandomGenerator random) {
    return new Tests(sockets, random).run(servers, lifetime);
  }

  @Override
  public String toString() {
    boolean restricted =
        nat.equals(new Nat(Mapping.ENDPOINT_INDEPENDENT, Filtering.ADDRESS_DEPENDENT));
    return (restricted ? "restricted cone NAT" : nat)
        + " at "
        + hosts.stream().map(InetAddress::getHostAddress).toList()
        + (keepsPorts ? ", keeps ports" : ", changes ports")
        + (hairpin ? ", hairpin" : ", no hairpin")
        + (outlived.isZero()
            ? ""
            : ", a mapping outlives " + outlived.toSeconds() + " s without traffic")
        + expired.map(idle -> ", a mapping is gone after " + idle.toSeconds() + " s").orElse("");
  }

  private static final class Tests {
    private final Sockets sockets;
    private final RandomGenerator random;
    private final List<String> remarks = new ArrayList<>();
    private Duration outlived = Duration.ZERO;
    private Optional<Duration> expired = Optional.empty();

    /**
     * The highest socket number in use. Each test needs a socket for which the NAT has no state.
     */
    private int lastSocket;

    Tests(Sockets sockets, RandomGenerator random) {
      this.sockets = sockets;
      this.random = random;
    }

    NatDiagnosis run(List<Multiaddr> servers, Duration lifetime) {
      SequencedMap<Multiaddr, Response> responses = new LinkedHashMap<>();
      for (Multiaddr server : servers) {
        bind(0, server)
            .ifPresentOrElse(
                response -> responses.put(server, response),
                () -> remarks.add(server + " does not respond"));
      }
      if (responses.isEmpty()) {
        Nat unknown = new Nat(Mapping.UNKNOWN, Filtering.UNKNOWN);
        return new NatDiagnosis(List.of(), unknown, false, false, outlived, expired, remarks);
      }
      var best =
          responses.entrySet().stream()
              .filter(each -> each.getValue().other().isPresent())
              .findFirst()
              .orElse(responses.firstEntry());
      Multiaddr server = best.getKey();
      Multiaddr mapped = best.getValue().mapped();
      Optional<Multiaddr> other =
          best.getValue()
              .other()
              .filter(at -> !at.ip().equals(server.ip()) && at.scope() == server.scope());
      other.ifPresent(at -> bind(0, at).ifPresent(response -> responses.put(at, response)));
      List<InetAddress> hosts =
          responses.values().stream()
              .flatMap(response -> response.mapped().ip().stream())
              .distinct()
              .toList();
      if (hosts.size() > 1) {
        remarks.add(
            "the servers report different addresses: the NAT has several, or a server is wrong");
      }
      Multiaddr local = sockets.local(0, server);
      Mapping mapping = mapped.equals(local) ? Mapping.NONE : testMapping(responses, server);
      Filtering filtering = Filtering.UNKNOWN;
      if (other.filter(responses::containsKey).isPresent()) {
        filtering = testFiltering(server);
        testLifetime(server, lifetime);
      } else {
        remarks.add("the filtering and lifetime tests need a server with two addresses (RFC 5780)");
      }
      return new NatDiagnosis(
          hosts,
          new Nat(mapping, filtering),
          portOf(mapped) == portOf(local),
          testHairpin(server),
          outlived,
          expired,
          remarks);
    }

    private Mapping testMapping(Map<Multiaddr, Response> responses, Multiaddr server) {
      if (responses.values().stream().map(Response::mapped).distinct().count() == 1) {
        if (responses.keySet().stream().map(Multiaddr::ip).distinct().count() > 1) {
          return Mapping.ENDPOINT_INDEPENDENT;
        }
        remarks.add("the mapping test needs a second server");
        return Mapping.UNKNOWN;
      }
      int first = freshPort(server);
      int second = freshPort(server);
      boolean isSequential = Nat.countsUp(first, second) && Nat.countsUp(second, freshPort(server));
      return isSequential ? Mapping.SEQUENTIAL : Mapping.ENDPOINT_DEPENDENT;
    }

    private Filtering testFiltering(Multiaddr server) {
      int socket = ++lastSocket;
      if (sockets
          .exchange(socket, server, new Request(newId(), true, true, 0), socket)
          .isPresent()) {
        return Filtering.ENDPOINT_INDEPENDENT;
      }
      return sockets
              .exchange(socket, server, new Request(newId(), false, true, 0), socket)
              .isPresent()
          ? Filtering.ADDRESS_DEPENDENT
          : Filtering.PORT_DEPENDENT;
    }

    private boolean testHairpin(Multiaddr server) {
      int socket = ++lastSocket;
      return bind(socket, server)
          .flatMap(
              seen -> sockets.exchange(++lastSocket, seen.mapped(), new Request(newId()), socket))
          .isPresent();
    }

    /**
     * Measures how long an idle mapping lasts. All mappings are created at once. Each is then
     * tested once, from another socket, after an idle time that doubles. The first test has no idle
     * time and verifies that the server can respond to another port.
     */
    private void testLifetime(Multiaddr server, Duration longest) {
      if (!longest.isPositive()) {
        return;
      }
      List<Duration> idleTimes =
          List.of(
              Duration.ZERO,
              longest.dividedBy(8),
              longest.dividedBy(4),
              longest.dividedBy(2),
              longest);
      int first = lastSocket + 1;
      List<Integer> ports = idleTimes.stream().map(each -> freshPort(server)).toList();
      for (int i = 0; i < idleTimes.size() && ports.get(i) != 0; i++) {
        sockets.idle(idleTimes.get(i).minus(outlived));
        if (sockets
            .exchange(
                ++lastSocket, server, new Request(newId(), false, false, ports.get(i)), first + i)
            .isEmpty()) {
          if (i == 0) {
            remarks.add("the lifetime test needs a server that supports RESPONSE-PORT");
          } else {
            expired = Optional.of(idleTimes.get(i));
          }
          return;
        }
        outlived = idleTimes.get(i);
      }
    }

    /** Returns the external port of a new socket, or 0 if the server does not respond. */
    private int freshPort(Multiaddr server) {
      return bind(++lastSocket, server).map(response -> portOf(response.mapped())).orElse(0);
    }

    private Optional<Response> bind(int socket, Multiaddr server) {
      return sockets
          .exchange(socket, server, new Request(newId()), socket)
          .filter(Response.class::isInstance)
          .map(Response.class::cast);
    }

    private Bytes newId() {
      return StunMessage.newId(random);
    }

    private static int portOf(Multiaddr address) {
      return address.port(Protocol.UDP).orElseThrow();
    }
  }
}
