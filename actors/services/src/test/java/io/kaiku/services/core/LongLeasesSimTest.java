package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.services.core.DirectoryMessage.LeasedOffer;
import io.kaiku.services.core.ServiceDirectory.Command;
import io.kaiku.services.core.ServiceDirectory.Event;
import io.kaiku.services.core.ServiceDirectory.Timer;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Networks with so many providers that their offers have long leases. */
class LongLeasesSimTest {
  private static final Map<String, Integer> SERVICE = Map.of("/prices", 1);

  /** The offers of peers that are not simulated, by their envelope. */
  private static final Map<Bytes, LeasedOffer> ABSENT =
      IntStream.range(0, 160)
          .mapToObj(i -> Identity.ed25519(Sha256.of(Bytes.utf8("absent " + i))))
          .map(
              identity ->
                  ServiceOffer.sign(
                          identity,
                          1,
                          "",
                          List.of(),
                          Map.of(),
                          TopicFilter.EMPTY,
                          TopicFilter.EMPTY)
                      .envelope())
          .collect(
              Collectors.toMap(
                  envelope -> envelope, envelope -> new LeasedOffer(envelope, Leases.MAX_MS)));

  /** One peer, and the providers that its directory has reported. */
  private static final class Member implements Machine<Command, DirectoryMessage, Timer, Event> {
    final Identity identity;
    final RandomGenerator random;
    final Set<PeerId> providers = new HashSet<>();
    final List<In<Command, DirectoryMessage, Timer>> connections = new ArrayList<>();
    ServiceDirectory directory;
    UnaryOperator<DirectoryMessage> filter = message -> message;
    int updates;
    int removals;

    Member(Identity identity, RandomGenerator random) {
      this.identity = identity;
      this.random = random;
      this.directory = new ServiceDirectory(identity, "", any -> false, random);
    }

    /**
     * Replaces the directory, as after a crash of its actor, which the neighbours do not notice.
     */
    void restartActor() {
      directory = new ServiceDirectory(identity, "", any -> false, random);
      providers.clear();
      connections.forEach(up -> directory.handle(up, 0, new Outbox<>()));
    }

    @Override
    public void handle(
        In<Command, DirectoryMessage, Timer> in,
        long nowMs,
        Outbox<DirectoryMessage, Timer, Event> out) {
      if (in instanceof In.PeerUp) {
        connections.add(in);
      }
      var effects = new Outbox<DirectoryMessage, Timer, Event>();
      directory.handle(
          in instanceof In.Asked(var from, long id, var request)
              ? new In.Asked<>(from, id, filter.apply(request))
              : in,
          nowMs,
          effects);
      effects.drain(
          effect -> {
            switch (effect) {
              case Out.Ask(var to, long id, var request) -> out.ask(to, id, request);
              case Out.Reply(long id, var response) -> out.reply(id, filter.apply(response));
              case Out.After(long delayMs, var timer) -> out.after(delayMs, timer);
              case Out.Emit(ServiceDirectory.Updated(ServiceOffer offer)) -> {
                updates++;
                providers.remove(offer.peer());
                if (!offer.isEmpty()) {
                  providers.add(offer.peer());
                }
              }
              case Out.Emit(ServiceDirectory.Removed(PeerId peer)) -> {
                providers.remove(peer);
                removals++;
              }
              default -> {}
            }
          });
    }
  }

  private static final class World {
    final Map<PeerId, Identity> identities = new HashMap<>();
    final List<Member> members = new ArrayList<>();
    final SimNetwork<Command, DirectoryMessage, Timer, Event> net =
        SimNetwork.seeded(
            1,
            (id, random) -> {
              members.add(new Member(identities.get(id), random));
              return members.getLast();
            });
    long versions;

    World(int peers, Topology topology) {
      IntStream.range(0, peers).forEach(i -> add());
      net.protocol(ServiceDirectory.PROTOCOL).wire(topology);
    }

    Member add() {
      Identity identity = Identity.ed25519(Sha256.of(Bytes.utf8("peer " + members.size())));
      identities.put(identity.peerId(), identity);
      net.add(identity.peerId());
      return members.getLast();
    }

    int knownTo(int index) {
      return members.get(index).providers.size();
    }

    void offer(int index, Map<String, Integer> services) {
      net.command(
          net.peer(index),
          new ServiceDirectory.SetLocal(
              ++versions, List.of(), services, TopicFilter.EMPTY, TopicFilter.EMPTY));
    }
  }

  /**
   * Returns a line of peers 0 to 3, of which 0 provides a service with a lease of over four
   * minutes. It alone holds the offers of many absent peers, which is cheaper than simulating
   * those.
   */
  private static World lineInALargeNetwork() {
    var world = new World(4, Topology.line());
    world.members.get(1).filter =
        message ->
            withOffers(
                message,
                message.offers().stream().filter(offer -> !ABSENT.containsKey(offer.envelope())));
    world.net.runForMs(100);
    Machine<DirectoryMessage, DirectoryMessage, Timer, Event> sender =
        (in, nowMs, out) -> {
          if (in instanceof In.Do(DirectoryMessage message)) {
            out.ask(world.net.peer(0).id(), 1, message);
          }
        };
    world
        .net
        .child(world.net.peer(1), sender, event -> true)
        .accept(new DirectoryMessage(List.copyOf(ABSENT.values()), "", null, null));
    world.net.runForMs(100);
    world.offer(0, SERVICE);
    world.net.runForMs(Leases.SHORT_MS + 5_000);
    assertThat(world.knownTo(3)).isOne();
    assertThat(world.members.get(3).updates).as("versions within a short lease").isOne();
    return world;
  }

  private static DirectoryMessage withOffers(DirectoryMessage message, Stream<LeasedOffer> offers) {
    return new DirectoryMessage(
        offers.toList(), message.lookup(), message.checksum(), message.topicsChecksum());
  }

  /** Returns the bytes that a peer sends per second in a steady network where all are providers. */
  private static double bytesPerSecond(int peers) {
    var world = new World(peers, Topology.randomRegular(4));
    IntStream.range(0, peers).forEach(index -> world.offer(index, SERVICE));
    world.net.runForMs(30_000);
    var bytes = new AtomicLong();
    world.net.watch(
        (peer, in, effects, nowMs) -> {
          if (in instanceof In.Asked(var from, long id, DirectoryMessage request)) {
            bytes.addAndGet(request.encode().size());
          }
        });
    world.net.runForMs(200_000);
    assertThat(world.members)
        .allMatch(member -> member.providers.size() == peers - 1 && member.removals == 0);
    return bytes.get() / 200.0 / peers;
  }

  @Test
  void theTrafficOfAPeerDoesNotGrowWithTheProviders() {
    assertThat(bytesPerSecond(36)).isPositive().isLessThan(1.2 * bytesPerSecond(9));
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 20, 60, 200, 400})
  void allProvidersTogetherRenewAtAFixedRate(int providers) {
    var random = new SplittableRandom(providers);
    double meanIntervalS =
        LongStream.generate(() -> Leases.lifetimeMs(providers, random) - Leases.GRACE_MS)
                .limit(1_000)
                .average()
                .orElseThrow()
            / 1e3;

    assertThat(providers / meanIntervalS).isBetween(0.38, 0.42);
  }

  @Test
  void theOfferOfAKilledProviderExpiresWithinAShortLease() {
    World world = lineInALargeNetwork();

    world.net.kill(world.net.peer(0));
    world.net.runForMs(Leases.GRACE_MS + 4_000);

    assertThat(IntStream.range(1, 4).map(world::knownTo)).containsOnly(0);
  }

  @Test
  void aLivingProviderRefutesEverySuspicionAtABoundedRate() {
    World world = lineInALargeNetwork();

    for (int second = 0; second < 100; second++) {
      world.net.command(world.net.peer(3), new ServiceDirectory.Suspect(world.net.peer(0).id()));
      world.net.runForMs(1_000);
    }

    assertThat(world.members.get(3).updates).isBetween(5, 7);
    assertThat(world.members.get(3).removals).isZero();
  }

  @Test
  void aFailedDialEndsAnOfferWhoseProviderHasVanishedWithItsNeighbours() {
    World world = lineInALargeNetwork();
    world.net.partition(peer -> peer.index() < 2);
    world.net.runForMs(Leases.SHORT_MS);
    assertThat(world.knownTo(2)).isOne();

    world.net.command(world.net.peer(3), new ServiceDirectory.Suspect(world.net.peer(0).id()));
    world.net.runForMs(Leases.GRACE_MS + 2_000);
    assertThat(world.knownTo(2) + world.knownTo(3)).isZero();

    world.net.heal();
    world.net.runForMs(1_000);
    assertThat(world.knownTo(3)).isOne();
  }

  @Test
  void anIsolatedPeerDoesNotBringBackAWithdrawnOffer() {
    World world = lineInALargeNetwork();
    world.net.partition(peer -> peer.index() < 3);
    world.offer(0, Map.of());
    world.net.runForMs(1_000);
    world.net.kill(world.net.peer(0));
    world.net.runForMs(Leases.SHORT_MS + 5_000);

    world.net.heal();
    world.net.runForMs(1_000);

    assertThat(IntStream.range(1, 4).map(world::knownTo)).containsOnly(0);
  }

  @Test
  void aProviderWithdrawsAnOfferAgainThatHasOutlivedItsWithdrawal() {
    World world = lineInALargeNetwork();
    world.net.partition(peer -> peer.index() < 2);
    world.offer(0, Map.of());
    world.net.runForMs(Leases.SHORT_MS + 5_000);
    assertThat(world.knownTo(3)).isOne();

    world.net.heal();
    world.net.runForMs(1_000);

    assertThat(IntStream.range(1, 4).map(world::knownTo)).containsOnly(0);
  }

  @Test
  void aRestartedDirectoryIsRefilledLongBeforeTheNextRenewal() {
    World world = lineInALargeNetwork();

    world.members.get(3).restartActor();
    world.net.runForMs(27_000);

    assertThat(world.knownTo(3)).isOne();
  }

  @Test
  void aRestartedDirectoryAlsoRegainsAnOfferThatHasOnlyTopics() {
    World world = lineInALargeNetwork();
    var topics = TopicFilter.of("", List.of(TopicFilter.Key.of("invoices")));
    world.net.command(
        world.net.peer(0),
        new ServiceDirectory.SetLocal(
            ++world.versions, List.of(), Map.of(), topics, TopicFilter.EMPTY));
    world.net.runForMs(1_000);

    world.members.get(3).restartActor();
    world.net.runForMs(27_000);

    assertThat(world.knownTo(3)).isOne();
  }

  /** The checksum does not cover the addresses and versions in an offer. */
  @Test
  void aLostPushIsRepeated() {
    World world = lineInALargeNetwork();
    world.net.loss((message, random) -> !message.offers().isEmpty());
    world.offer(0, Map.of("/prices", 2));
    world.net.runForMs(1_000).loss((message, random) -> false);

    world.net.runForMs(31_000);

    assertThat(world.members.get(3).updates).isEqualTo(2);
  }
}
