package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.services.core.DirectoryMessage.LeasedOffer;
import io.kaiku.services.core.ServiceDirectory.Command;
import io.kaiku.services.core.ServiceDirectory.Event;
import io.kaiku.services.core.ServiceDirectory.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a directory with many neighbours forwards, and when. */
class OfferForwardingTest {
  private static final int NEIGHBOURS = 21;
  private static final long LEASE_MS = 600_000;
  private static final List<Identity> PEERS =
      IntStream.range(0, 60)
          .mapToObj(number -> Identity.ed25519(Sha256.of(Bytes.utf8("peer " + number))))
          .toList();

  private static final TopicFilter NEWS = TopicFilter.of("", List.of(TopicFilter.Key.of("news")));

  private final List<PeerId> devices = new ArrayList<>();
  private final List<PeerId> asked = new ArrayList<>();
  private final ServiceDirectory directory =
      new ServiceDirectory(PEERS.getLast(), "", devices::contains, new SplittableRandom(1));
  private final List<Push> pushes = new ArrayList<>();
  private final List<Event> events = new ArrayList<>();
  private long nowMs;

  /** The checksum with which the neighbours respond. */
  private long checksum;

  private record Push(PeerId to, List<LeasedOffer> offers) {}

  @BeforeEach
  void connect() {
    var link =
        new PeerLink(
            Direction.INBOUND, ServiceDirectory.PROTOCOL, false, Multiaddr.of("/memory/1"));
    PEERS.subList(0, NEIGHBOURS).forEach(peer -> handle(new In.PeerUp<>(peer.peerId(), link)));
  }

  private void handle(In<Command, DirectoryMessage, Timer> in) {
    var out = new Outbox<DirectoryMessage, Timer, Event>();
    directory.handle(in, nowMs, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Ask(var to, long id, var request)) {
            asked.add(to);
            if (!request.offers().isEmpty()) {
              pushes.add(new Push(to, request.offers()));
            }
            handle(new In.Answered<>(id, new DirectoryMessage(List.of(), "", checksum, 0L)));
          } else if (effect instanceof Out.Emit(Event event)) {
            events.add(event);
          }
        });
  }

  private static Bytes offer(int provider, long seq) {
    return ServiceOffer.sign(
            PEERS.get(provider),
            seq,
            "",
            List.of(),
            Map.of("/prices", 1),
            TopicFilter.EMPTY,
            TopicFilter.EMPTY)
        .envelope();
  }

  private void receive(int from, Bytes envelope, long remainingMs) {
    var message =
        new DirectoryMessage(List.of(new LeasedOffer(envelope, remainingMs)), "", null, null);
    handle(new In.Asked<>(PEERS.get(from).peerId(), 1, message));
  }

  /** Lets a provider's first offer arrive, and forgets its forwarding. */
  private void know(Bytes envelope, long remainingMs) {
    receive(0, envelope, remainingMs);
    pushes.clear();
    events.clear();
  }

  private void runForSeconds(int seconds) {
    for (int second = 0; second < seconds; second++) {
      nowMs += 1_000;
      handle(new In.Fired<>(Timer.TICK));
    }
  }

  @Test
  void aChangeIsForwardedAtOnce() {
    receive(0, offer(30, 1), LEASE_MS);

    assertThat(pushes).hasSize(NEIGHBOURS - 1);
  }

  @Test
  void aDeviceIsSentNothingAboutSubscribers() {
    PeerId device = PEERS.get(1).peerId();
    devices.add(device);

    receive(0, subscription(30, 1), LEASE_MS);
    handle(
        new In.Do<>(
            new ServiceDirectory.SetLocal(1, List.of(), Map.of(), NEWS, TopicFilter.EMPTY)));
    runForSeconds(120);

    assertThat(asked).contains(PEERS.get(2).peerId()).doesNotContain(device);
    assertThat(events).contains(new ServiceDirectory.Announced(1));
  }

  @Test
  void aDeviceLearnsOfAServiceAndOfItsEndAndNeedsNoRepair() {
    PeerId device = PEERS.get(1).peerId();
    devices.add(device);

    receive(0, offer(30, 1), LEASE_MS);
    receive(0, subscription(30, 2), LEASE_MS);
    runForSeconds(120);

    assertThat(pushes)
        .filteredOn(push -> push.to.equals(device))
        .flatMap(Push::offers)
        .extracting(LeasedOffer::envelope)
        .containsExactly(offer(30, 1), subscription(30, 2));
  }

  private static Bytes subscription(int peer, long seq) {
    return ServiceOffer.sign(PEERS.get(peer), seq, "", List.of(), Map.of(), NEWS, TopicFilter.EMPTY)
        .envelope();
  }

  @Test
  void manyChangesShareRequests() {
    IntStream.range(30, 56).forEach(provider -> receive(0, offer(provider, 1), LEASE_MS));
    assertThat(pushes).hasSize(6 * (NEIGHBOURS - 1));
    pushes.clear();

    runForSeconds(5);

    assertThat(pushes).hasSize(NEIGHBOURS - 1).allMatch(push -> push.offers.size() == 20);
  }

  @Test
  void aRenewalWaitsAndSkipsTheNeighboursThatHaveSentIt() {
    know(offer(30, 1), LEASE_MS);
    IntStream.range(1, NEIGHBOURS).forEach(from -> receive(from, offer(30, 2), LEASE_MS));
    assertThat(pushes).isEmpty();

    runForSeconds(5);

    assertThat(pushes).extracting(Push::to).containsExactly(PEERS.getFirst().peerId());
  }

  @Test
  void aRenewalSkipsTheRecipientsThatItsProviderLists() {
    know(offer(0, 1), Leases.SHORT_MS);

    receiveWithAllRecipientsButOne(0, offer(0, 2));

    assertThat(pushes).extracting(Push::to).containsExactly(PEERS.get(NEIGHBOURS - 1).peerId());
  }

  @Test
  void anotherPeerCannotHoldBackARenewal() {
    know(offer(1, 1), Leases.SHORT_MS);

    receiveWithAllRecipientsButOne(0, offer(1, 2));

    assertThat(pushes).hasSize(NEIGHBOURS - 1);
  }

  @Test
  void aChangeIsForwardedDespiteItsRecipients() {
    receiveWithAllRecipientsButOne(0, offer(0, 1));

    assertThat(pushes).hasSize(NEIGHBOURS - 1);
  }

  private void receiveWithAllRecipientsButOne(int from, Bytes envelope) {
    List<Long> recipients =
        PEERS.subList(0, NEIGHBOURS - 1).stream()
            .map(peer -> DirectoryMessage.tagOf(peer.peerId()))
            .toList();
    var offers = List.of(new LeasedOffer(envelope, Leases.SHORT_MS));
    var message = new DirectoryMessage(offers, "", null, null, recipients, false);
    handle(new In.Asked<>(PEERS.get(from).peerId(), 1, message));
    runForSeconds(5);
  }

  @Test
  void aLateRenewalDoesNotWait() {
    know(offer(30, 1), 8_000);

    receive(0, offer(30, 2), LEASE_MS);

    assertThat(pushes).hasSize(NEIGHBOURS - 1);
  }

  /** Otherwise an overloaded network would cause itself ever more renewals. */
  @Test
  void copiesWithDifferentTransitTimesCauseNoDoubt() {
    know(offer(30, 1), LEASE_MS);

    receive(1, offer(30, 1), LEASE_MS - 19_000);
    assertThat(pushes).isEmpty();

    receive(1, offer(30, 1), LEASE_MS - 21_000);
    assertThat(pushes).hasSize(NEIGHBOURS);
  }

  /** That neighbour then raises a doubt, so the provider renews its offer in time. */
  @Test
  void aLeaseThatWasCutIsSentToANeighbourWithTheTrueOne() {
    know(offer(30, 1), LEASE_MS);
    receive(0, offer(30, 2), 90_000);
    receive(1, offer(30, 2), LEASE_MS);

    runForSeconds(5);

    assertThat(pushes).extracting(Push::to).contains(PEERS.get(1).peerId());
  }

  @Test
  void theFirstTwoProvidersOfAServiceNeverWait() {
    IntStream.range(30, 40).forEach(provider -> know(offer(provider, 1), LEASE_MS));

    for (Identity provider : PEERS.subList(40, 43)) {
      receive(
          0,
          ServiceOffer.sign(
                  provider,
                  1,
                  "",
                  List.of(),
                  Map.of("/rare", 1),
                  TopicFilter.EMPTY,
                  TopicFilter.EMPTY)
              .envelope(),
          LEASE_MS);
    }

    assertThat(pushes).hasSize(2 * (NEIGHBOURS - 1));
  }

  @Test
  void onlyTheSignatureOfANewerVersionIsChecked() {
    know(offer(30, 2), LEASE_MS);

    receive(1, withWrongSignature(offer(30, 1)), LEASE_MS);
    assertThat(events).isEmpty();

    receive(1, withWrongSignature(offer(30, 3)), LEASE_MS);
    assertThat(events)
        .containsExactly(new ServiceDirectory.Ignored(PEERS.get(1).peerId(), "malformed"));
  }

  /** The signature has 64 bytes, and begins after about 90. */
  private static Bytes withWrongSignature(Bytes offer) {
    byte[] forged = offer.toArray();
    forged[120] ^= 1;
    return Bytes.wrap(forged);
  }

  @Test
  void aDifferenceOfChecksumsThatStaysTheSameIsRepaired() {
    know(offer(30, 1), LEASE_MS);

    runForSeconds(25);

    assertThat(pushes).hasSize(NEIGHBOURS);
  }

  @Test
  void aDifferenceThatKeepsChangingIsRepairedOnlyAfterAWhile() {
    know(offer(30, 1), LEASE_MS);
    for (int second = 0; second < 105; second++) {
      assertThat(pushes).isEmpty();
      checksum++;
      runForSeconds(1);
    }

    assertThat(pushes).hasSize(NEIGHBOURS);
  }
}
