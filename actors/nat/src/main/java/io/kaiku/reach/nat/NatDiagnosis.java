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
 * How the NAT before this host treats UDP, as tests with STUN servers show (RFC 5780, 4).
 *
 * @param hosts the public addresses that were seen; none: no server has answered
 * @param keepsPorts whether the port outside is the one inside
 * @param hairpin whether two hosts behind it reach each other at its public address
 * @param outlived the longest silence that a mapping has survived; zero if none was tried
 * @param expired the shortest that one has not
 * @param remarks what could not be told, or disagrees
 */
public record NatDiagnosis(
    List<InetAddress> hosts,
    Nat nat,
    boolean keepsPorts,
    boolean hairpin,
    Duration outlived,
    Optional<Duration> expired,
    List<String> remarks) {

  /** UDP sockets by number, each opened at its first use. */
  public interface Sockets {
    /** The address from which a socket sends there. */
    Multiaddr local(int socket, Multiaddr to);

    /** Sends a request, a few times, and returns what comes with its id to socket {@code at}. */
    Optional<StunMessage> exchange(int from, Multiaddr to, Request request, int at);

    /** Lets time pass. */
    void idle(Duration time);
  }

  /**
   * Runs the tests, one after the other.
   *
   * @param lifetime the longest silence to try, which is about how long that takes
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
            : ", a mapping outlives " + outlived.toSeconds() + " s of silence")
        + expired.map(silence -> ", it is gone after " + silence.toSeconds() + " s").orElse("");
  }

  private static final class Tests {
    private final Sockets sockets;
    private final RandomGenerator random;
    private final List<String> remarks = new ArrayList<>();
    private Duration outlived = Duration.ZERO;
    private Optional<Duration> expired = Optional.empty();

    /** The last socket that was used: a test needs one that the NAT knows nothing of. */
    private int used;

    Tests(Sockets sockets, RandomGenerator random) {
      this.sockets = sockets;
      this.random = random;
    }

    NatDiagnosis run(List<Multiaddr> servers, Duration lifetime) {
      SequencedMap<Multiaddr, Response> answers = new LinkedHashMap<>();
      for (Multiaddr server : servers) {
        bind(0, server)
            .ifPresentOrElse(
                answer -> answers.put(server, answer),
                () -> remarks.add(server + " does not answer"));
      }
      if (answers.isEmpty()) {
        Nat unknown = new Nat(Mapping.UNKNOWN, Filtering.UNKNOWN);
        return new NatDiagnosis(List.of(), unknown, false, false, outlived, expired, remarks);
      }
      var best =
          answers.entrySet().stream()
              .filter(each -> each.getValue().other().isPresent())
              .findFirst()
              .orElse(answers.firstEntry());
      Multiaddr server = best.getKey();
      Multiaddr mapped = best.getValue().mapped();
      Optional<Multiaddr> other =
          best.getValue()
              .other()
              .filter(at -> !at.ip().equals(server.ip()) && at.scope() == server.scope());
      other.ifPresent(at -> bind(0, at).ifPresent(answer -> answers.put(at, answer)));
      List<InetAddress> hosts =
          answers.values().stream()
              .flatMap(answer -> answer.mapped().ip().stream())
              .distinct()
              .toList();
      if (hosts.size() > 1) {
        remarks.add(
            "the servers disagree on our address: the NAT has several, or a server is wrong");
      }
      Multiaddr local = sockets.local(0, server);
      Mapping mapping = mapped.equals(local) ? Mapping.NONE : mapping(answers, server);
      Filtering filtering = Filtering.UNKNOWN;
      if (other.filter(answers::containsKey).isPresent()) {
        filtering = filtering(server);
        lifetime(server, lifetime);
      } else {
        remarks.add("filtering and lifetime need a server with two addresses (RFC 5780)");
      }
      return new NatDiagnosis(
          hosts,
          new Nat(mapping, filtering),
          portOf(mapped) == portOf(local),
          hairpin(server),
          outlived,
          expired,
          remarks);
    }

    private Mapping mapping(Map<Multiaddr, Response> answers, Multiaddr server) {
      if (answers.values().stream().map(Response::mapped).distinct().count() == 1) {
        if (answers.keySet().stream().map(Multiaddr::ip).distinct().count() > 1) {
          return Mapping.ENDPOINT_INDEPENDENT;
        }
        remarks.add("the mapping needs a second server");
        return Mapping.UNKNOWN;
      }
      int first = freshPort(server);
      int second = freshPort(server);
      boolean counts = Nat.countsUp(first, second) && Nat.countsUp(second, freshPort(server));
      return counts ? Mapping.SEQUENTIAL : Mapping.ENDPOINT_DEPENDENT;
    }

    private Filtering filtering(Multiaddr server) {
      int socket = ++used;
      if (sockets.exchange(socket, server, new Request(id(), true, true, 0), socket).isPresent()) {
        return Filtering.ENDPOINT_INDEPENDENT;
      }
      return sockets.exchange(socket, server, new Request(id(), false, true, 0), socket).isPresent()
          ? Filtering.ADDRESS_DEPENDENT
          : Filtering.PORT_DEPENDENT;
    }

    private boolean hairpin(Multiaddr server) {
      int socket = ++used;
      return bind(socket, server)
          .flatMap(seen -> sockets.exchange(++used, seen.mapped(), new Request(id()), socket))
          .isPresent();
    }

    /**
     * Mappings are made together, and each is tried once, from another socket, after a silence that
     * doubles. The first, after none, shows that the server can answer to another port.
     */
    private void lifetime(Multiaddr server, Duration longest) {
      if (!longest.isPositive()) {
        return;
      }
      List<Duration> silences =
          List.of(
              Duration.ZERO,
              longest.dividedBy(8),
              longest.dividedBy(4),
              longest.dividedBy(2),
              longest);
      int first = used + 1;
      List<Integer> ports = silences.stream().map(each -> freshPort(server)).toList();
      for (int i = 0; i < silences.size() && ports.get(i) != 0; i++) {
        sockets.idle(silences.get(i).minus(outlived));
        if (sockets
            .exchange(++used, server, new Request(id(), false, false, ports.get(i)), first + i)
            .isEmpty()) {
          if (i == 0) {
            remarks.add("the lifetime needs a server that knows RESPONSE-PORT");
          } else {
            expired = Optional.of(silences.get(i));
          }
          return;
        }
        outlived = silences.get(i);
      }
    }

    /** The outside port of a new socket; 0 if there is no answer. */
    private int freshPort(Multiaddr server) {
      return bind(++used, server).map(answer -> portOf(answer.mapped())).orElse(0);
    }

    private Optional<Response> bind(int socket, Multiaddr server) {
      return sockets
          .exchange(socket, server, new Request(id()), socket)
          .filter(Response.class::isInstance)
          .map(Response.class::cast);
    }

    private Bytes id() {
      return StunMessage.newId(random);
    }

    private static int portOf(Multiaddr address) {
      return address.port(Protocol.UDP).orElseThrow();
    }
  }
}
