package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.services.core.ServiceDirectory.Command;
import io.kaiku.services.core.ServiceDirectory.Event;
import io.kaiku.services.core.ServiceDirectory.Timer;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ServiceDirectorySimTest {
  private static final String PRICES = "/kaiku/request/prices";

  private final Map<PeerId, Identity> identities = new HashMap<>();
  private final Map<PeerId, Map<PeerId, ServiceOffer>> views = new HashMap<>();
  private final List<Event> events = new ArrayList<>();
  private final SimNetwork<Command, DirectoryMessage, Timer, Event> net =
      SimNetwork.seeded(
          1,
          (id, random) -> {
            views.put(id, new HashMap<>());
            return new ServiceDirectory(
                Objects.requireNonNull(identities.get(id)), "eu", any -> false, random);
          });
  private long token;

  private static Identity identity(int number) {
    return Identity.ed25519(Sha256.of(Bytes.utf8("peer " + number)));
  }

  private void start(int peers, Topology topology) {
    net.protocol(ServiceDirectory.PROTOCOL)
        .told(
            (peer, event) -> {
              Map<PeerId, ServiceOffer> view = Objects.requireNonNull(views.get(peer.id()));
              switch (event) {
                case ServiceDirectory.Updated(ServiceOffer offer) -> view.put(offer.peer(), offer);
                case ServiceDirectory.Removed(PeerId gone) -> view.remove(gone);
                default -> events.add(event);
              }
            });
    IntStream.range(0, peers).forEach(i -> add());
    net.wire(topology).runForMs(1_000);
  }

  private void add() {
    Identity identity = identity(identities.size());
    identities.put(identity.peerId(), identity);
    net.add(identity.peerId());
  }

  private void offer(int index, Map<String, Integer> services) {
    net.command(
        net.peer(index),
        new ServiceDirectory.SetLocal(
            ++token, List.of(), services, TopicFilter.EMPTY, TopicFilter.EMPTY));
    net.runForMs(2_000);
  }

  private long providersKnownTo(int index) {
    return Objects.requireNonNull(views.get(net.peer(index).id())).values().stream()
        .filter(offer -> offer.services().containsKey(PRICES))
        .count();
  }

  @Test
  void anOfferAndItsWithdrawalReachEveryPeerAndThenTheNetworkIsSilent() {
    start(12, Topology.randomRegular(4));
    assertThat(net.stats().sent()).isZero();

    offer(0, Map.of(PRICES, 1));
    net.runForMs(2 * Leases.SHORT_MS);
    assertThat(IntStream.range(1, 12)).allMatch(index -> providersKnownTo(index) == 1);

    offer(0, Map.of());
    assertThat(IntStream.range(1, 12)).allMatch(index -> providersKnownTo(index) == 0);
    assertThat(events)
        .filteredOn(event -> !(event instanceof ServiceDirectory.Connected))
        .containsExactly(new ServiceDirectory.Announced(1), new ServiceDirectory.Announced(2));
    long sent = net.stats().sent();
    net.runForMs(2 * Leases.SHORT_MS);
    assertThat(net.stats().sent()).isEqualTo(sent);
    assertThat(views.values()).allMatch(Map::isEmpty);
  }

  @Test
  void aRenewalInAFullMeshCostsOneRequestForEachPeer() {
    start(14, Topology.full());
    offer(0, Map.of(PRICES, 1));
    net.runForMs(Leases.MIN_RENEWAL_MS / 2);

    assertThat(sendersOfOneRenewal()).hasSize(13).containsOnly(net.peer(0).id());
  }

  private List<PeerId> sendersOfOneRenewal() {
    List<PeerId> senders = new ArrayList<>();
    net.watch(
        (peer, in, out, nowMs) -> {
          if (in instanceof In.Asked(var from, long id, DirectoryMessage request)) {
            senders.add(from);
          }
        });
    net.runForMs(Leases.MIN_RENEWAL_MS);
    return senders;
  }

  @Test
  void neighboursForwardRenewalsWhileTheProvidersPushesFail() {
    start(3, Topology.full());
    offer(0, Map.of(PRICES, 1));
    // Only the provider lists recipients, and it pushes to its neighbours in the same order.
    var pushes = new AtomicInteger();
    net.loss(
        (message, random) -> !message.recipients().isEmpty() && pushes.getAndIncrement() % 2 == 0);

    for (long ms = 0; ms < 3 * Leases.SHORT_MS; ms += 500) {
      net.runForMs(500);
      assertThat(List.of(1, 2)).allMatch(index -> providersKnownTo(index) == 1);
    }
    assertThat(pushes).hasValueGreaterThan(12);

    net.loss((message, random) -> false);
    net.runForMs(2 * Leases.SHORT_MS);
    assertThat(sendersOfOneRenewal()).hasSize(2);
  }

  @Test
  void twoLargeNetworksThatMeetExchangeAllOffers() {
    start(80, Topology.line());
    net.disconnect(net.peer(39), net.peer(40));
    for (int index = 0; index < 80; index++) {
      net.command(
          net.peer(index),
          new ServiceDirectory.SetLocal(
              ++token, List.of(), Map.of(PRICES, 1), TopicFilter.EMPTY, TopicFilter.EMPTY));
    }
    net.runForMs(10_000);
    assertThat(providersKnownTo(39)).isEqualTo(39);

    net.connect(net.peer(39), net.peer(40));
    net.runForMs(3_000);

    assertThat(List.of(39, 40)).allMatch(index -> providersKnownTo(index) == 79);
  }

  @Test
  void aDialerDoesNotSendBackALargeTable() {
    start(40, Topology.randomRegular(4));
    net.disconnect(net.peer(0), net.peer(1));
    for (int index = 0; index < 40; index++) {
      net.command(
          net.peer(index),
          new ServiceDirectory.SetLocal(
              ++token, List.of(), Map.of(PRICES, 1), TopicFilter.EMPTY, TopicFilter.EMPTY));
    }
    net.runForMs(10_000);
    List<Integer> received = new ArrayList<>();
    net.watch(
        (peer, in, out, nowMs) -> {
          if (peer.id().equals(net.peer(1).id())
              && in instanceof In.Asked(var from, long id, DirectoryMessage request)) {
            received.add(request.offers().size());
          }
        });

    net.connect(net.peer(0), net.peer(1));
    net.runForMs(3_000);

    assertThat(received).containsExactly(1);
  }

  @Test
  void theOfferOfAKilledPeerExpiresAlsoWhereItArrivesLate() {
    start(3, Topology.line());
    offer(0, Map.of(PRICES, 1));
    net.kill(net.peer(0));
    net.runForMs(Leases.SHORT_MS / 2);
    add();
    net.connect(net.peer(3), net.peer(2));
    net.runForMs(1_000);
    assertThat(providersKnownTo(3)).isOne();

    net.runForMs(Leases.SHORT_MS / 2);
    assertThat(providersKnownTo(3) + providersKnownTo(1)).isZero();
  }

  @Test
  void aRestartedPeerWithdrawsTheOfferOfItsEarlierProcess() {
    start(3, Topology.line());
    offer(0, Map.of(PRICES, 1));
    net.kill(net.peer(0));
    net.restart(net.peer(0));
    net.wire(Topology.line()).runForMs(5_000);

    assertThat(providersKnownTo(2)).isZero();
  }

  @Test
  void aLookupFindsAnOfferWhosePushWasLostAndEndsIfThereIsNone() {
    start(2, Topology.line());
    net.loss((message, random) -> !message.offers().isEmpty());
    offer(0, Map.of(PRICES, 1));
    assertThat(providersKnownTo(1)).isZero();
    net.loss((message, random) -> false);

    net.command(net.peer(1), new ServiceDirectory.Lookup(PRICES));
    net.command(net.peer(1), new ServiceDirectory.Lookup("/other"));
    net.runForMs(500);

    assertThat(providersKnownTo(1)).isOne();
    assertThat(events)
        .contains(
            new ServiceDirectory.LookedUp(PRICES, true),
            new ServiceDirectory.LookedUp("/other", true));
  }

  @Test
  void forgedOffersAreIgnoredAndLargeOnesCannotDisplaceANeighbour() throws MalformedException {
    var directory = new ServiceDirectory(identity(0), "", any -> false, new SplittableRandom(1));
    var out = new Outbox<DirectoryMessage, Timer, Event>();
    Identity neighbour = identity(1);
    directory.handle(
        new In.PeerUp<>(
            neighbour.peerId(),
            new PeerLink(
                Direction.INBOUND, ServiceDirectory.PROTOCOL, false, Multiaddr.parse("/memory/1"))),
        0,
        out);
    Map<String, Integer> many =
        IntStream.range(0, ServiceOffer.MAX_SERVICES)
            .boxed()
            .collect(Collectors.toMap(i -> i + "x".repeat(150), i -> i));
    byte[] forged =
        ServiceOffer.sign(
                identity(2),
                1,
                "",
                List.of(),
                Map.of(PRICES, 1),
                TopicFilter.EMPTY,
                TopicFilter.EMPTY)
            .envelope()
            .toArray();
    forged[forged.length - 1] ^= 1;
    Stream<Bytes> flood =
        Stream.concat(
                IntStream.range(2, 220).mapToObj(ServiceDirectorySimTest::identity),
                Stream.of(neighbour))
            .map(
                signer ->
                    ServiceOffer.sign(
                            signer, 1, "", List.of(), many, TopicFilter.EMPTY, TopicFilter.EMPTY)
                        .envelope());

    Stream.concat(Stream.of(Bytes.wrap(forged)), flood)
        .forEach(
            envelope ->
                directory.handle(
                    new In.Asked<>(
                        neighbour.peerId(),
                        1,
                        new DirectoryMessage(
                            List.of(new DirectoryMessage.LeasedOffer(envelope, Leases.SHORT_MS)),
                            "",
                            null,
                            null)),
                    0,
                    out));
    out.drain(
        effect -> {
          if (effect instanceof Out.Emit(Event event)
              && !(event instanceof ServiceDirectory.Connected)) {
            events.add(event);
          }
        });

    assertThat(events.getFirst())
        .isEqualTo(new ServiceDirectory.Ignored(neighbour.peerId(), "malformed"));
    assertThat(events).contains(new ServiceDirectory.Ignored(neighbour.peerId(), "full"));
    assertThat(events.getLast())
        .matches(
            event ->
                event instanceof ServiceDirectory.Updated(ServiceOffer offer)
                    && offer.peer().equals(neighbour.peerId()));
  }

  @Test
  void aProviderDisplacesASubscriberFromAFullTable() throws MalformedException {
    PeerId neighbour = identity(1).peerId();
    var directory = new ServiceDirectory(identity(0), "", any -> false, new SplittableRandom(1));
    var out = new Outbox<DirectoryMessage, Timer, Event>();
    directory.handle(
        new In.PeerUp<>(
            neighbour,
            new PeerLink(
                Direction.INBOUND, ServiceDirectory.PROTOCOL, false, Multiaddr.parse("/memory/1"))),
        0,
        out);
    var topics = new TopicFilter("", Bytes.wrap(new byte[TopicFilter.MAX_BYTES]));
    ServiceOffer provider =
        ServiceOffer.sign(
            identity(2), 1, "", List.of(), Map.of(PRICES, 1), topics, TopicFilter.EMPTY);

    Stream.concat(
            IntStream.range(3, 2_700)
                .mapToObj(
                    i ->
                        ServiceOffer.sign(
                            identity(i), 1, "", List.of(), Map.of(), topics, TopicFilter.EMPTY)),
            Stream.of(provider))
        .map(offer -> new DirectoryMessage.LeasedOffer(offer.envelope(), Leases.SHORT_MS))
        .map(offer -> new DirectoryMessage(List.of(offer), "", null, null))
        .forEach(message -> directory.handle(new In.Asked<>(neighbour, 1, message), 0, out));
    out.drain(
        effect -> {
          if (effect instanceof Out.Emit(Event event)) {
            events.add(event);
          }
        });

    assertThat(events).contains(new ServiceDirectory.Ignored(neighbour, "full"));
    assertThat(events.getLast()).isEqualTo(new ServiceDirectory.Updated(provider));
  }
}
