package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks the forwarding decision on arbitrary requests, and the limits of the messages. */
class RouteTablePropertyTest {
  private static final List<PeerId> PEERS =
      IntStream.range(0, 7).mapToObj(SimPeer::numbered).toList();
  private static final Set<PeerId> BORDERS = PEERS.stream().limit(4).collect(Collectors.toSet());

  @Test
  void aRequestArrivesOnlyFromItsSourceAndOnlyThroughBorderNodes() {
    SeedRunner.each(
        2,
        seed -> {
          var random = new SplittableRandom(seed);
          int arrived = 0;
          for (int i = 0; i < 20_000; i++) {
            List<PeerId> shuffled = new ArrayList<>(PEERS);
            Collections.shuffle(shuffled, random);
            List<PeerId> hops = shuffled.subList(0, random.nextInt(2, CircuitPath.MAX_HOPS + 1));
            PeerId sender = PEERS.get(random.nextInt(BORDERS.size(), PEERS.size()));
            List<PeerId> taken = follow(sender, PEERS.get(random.nextInt(PEERS.size())), hops);
            if (!taken.isEmpty()) {
              arrived++;
              assertThat(taken).isEqualTo(hops).hasSizeGreaterThan(2);
              assertThat(BORDERS).containsAll(taken.subList(1, taken.size() - 1));
            }
          }
          assertThat(arrived).isGreaterThan(20);
        });
  }

  /** Returns the peers that a request has passed, or none if it was refused. */
  private static List<PeerId> follow(PeerId sender, PeerId first, List<PeerId> hops) {
    var path = new CircuitPath(hops.stream().map(peer -> new Hop(peer, "eu")).toList());
    List<PeerId> taken = new ArrayList<>(List.of(sender, first));
    while (true) {
      PeerId self = taken.getLast();
      var role = BORDERS.contains(self) ? RouteTable.Role.BORDER : RouteTable.Role.SERVICE;
      RouteTable.Decision decision =
          new RouteTable(new Hop(self, "eu"), role, BORDERS, Map.of())
              .decide(taken.get(taken.size() - 2), path, peer -> true);
      if (!(decision instanceof RouteTable.Forward(PeerId next))) {
        return decision.equals(new RouteTable.Respond(CircuitStatus.OK)) ? taken : List.of();
      }
      assertThat(taken).doesNotContain(next);
      taken.add(next);
    }
  }

  @Test
  void onlyABorderNodeThatHasRunForAWhileReportsAPeerAsGone() {
    var path = new CircuitPath(PEERS.stream().limit(3).map(peer -> new Hop(peer, "eu")).toList());
    Map.of(
            RouteTable.Role.BORDER, CircuitStatus.NOT_CONNECTED,
            RouteTable.Role.STARTING_BORDER, CircuitStatus.NO_LINK,
            RouteTable.Role.SERVICE, CircuitStatus.DENIED)
        .forEach(
            (role, status) ->
                assertThat(
                        new RouteTable(path.hops().get(1), role, BORDERS, Map.of())
                            .decide(PEERS.getFirst(), path, peer -> false))
                    .isEqualTo(new RouteTable.Respond(status)));
  }

  @Test
  void theLargestMessagesAreAccepted() throws MalformedException {
    List<Hop> hops =
        PEERS.stream().map(peer -> new Hop(peer, "x".repeat(Hop.MAX_SITE_BYTES))).toList();
    String name = String.join(".", Collections.nCopies(4, "n".repeat(62)));
    List<Multiaddr> addresses = Collections.nCopies(9, Multiaddr.of("/dns/" + name + "/tcp/4001"));
    var route = new Route(hops.subList(0, Route.MAX_HOPS), addresses, addresses);
    var advert =
        new RouteAdvert(RouteAdvert.Kind.FIRST, Collections.nCopies(RouteAdvert.MAX_ROUTES, route));
    var path = new CircuitPath(hops.subList(0, CircuitPath.MAX_HOPS));

    assertThat(route.local()).hasSize(Route.MAX_ADDRESSES);
    assertThat(RouteAdvert.decode(advert.encode())).isEqualTo(advert);
    assertThat(CircuitPath.decode(path.encode())).isEqualTo(path);
  }

  @Test
  void aPathWithALoopOrAWrongLengthIsMalformed() {
    List<Hop> hops = PEERS.stream().map(peer -> new Hop(peer, "eu")).toList();
    for (List<Hop> wrong :
        List.of(hops, hops.subList(0, 1), List.of(hops.get(0), hops.get(1), hops.get(0)))) {
      assertThatThrownBy(() -> CircuitPath.decode(new CircuitPath(wrong).encode()))
          .isInstanceOf(MalformedException.class);
    }
  }

  @Test
  void aPeerOfAnotherSiteIsDialedOnlyAtItsLatestSiteAddress() {
    Multiaddr eu = SiteAddress.of("eu");
    Multiaddr us = SiteAddress.of("us");
    Multiaddr direct = Multiaddr.of("/ip4/10.0.0.1/tcp/1");
    Multiaddr relayed = Multiaddr.of("/p2p/" + PEERS.getFirst() + "/p2p-circuit");

    assertThat(us).hasToString("/p2p/QmVZpV4jPmDtpkRNYpqfYsbvqExcjFrkv73uQyekrDCE1s/p2p-circuit");
    assertThat(SiteAddress.is(us.withPeerId(PEERS.getFirst()))).isTrue();
    assertThat(SiteAddress.dialable(List.of(eu, direct, us, relayed), eu)).containsExactly(us);
    assertThat(SiteAddress.dialable(List.of(us, direct, relayed), us))
        .containsExactly(direct, relayed);
    assertThat(SiteAddress.dialable(List.of(us, direct), null)).containsExactly(direct);
    assertThat(SiteAddress.dialable(List.of(direct), eu)).containsExactly(direct);
  }
}
