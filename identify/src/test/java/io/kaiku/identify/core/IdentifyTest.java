package io.kaiku.identify.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.identify.core.Identify.Command;
import io.kaiku.identify.core.Identify.Timer;
import io.kaiku.identify.core.IdentifyEvent.Cause;
import io.kaiku.identify.core.IdentifyEvent.Identified;
import io.kaiku.identify.core.IdentifyEvent.Ignored;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class IdentifyTest {
  private static final Multiaddr OBSERVED = Multiaddr.of("/ip4/203.0.113.7/tcp/9");
  private static final PeerLink LINK =
      new PeerLink(Direction.INBOUND, Identify.ID, false, OBSERVED);

  private final IdentifyTestPeer self = IdentifyTestPeer.number(1);
  private final IdentifyTestPeer remote = IdentifyTestPeer.number(2);
  private final IdentifyTestPeer other = IdentifyTestPeer.number(3);
  private final Identify machine = new Identify(self.localMessage(Identify.ID));
  private long nowMs = Long.MAX_VALUE - 10_000;

  /** The exchange numbers of the machine's requests in flight. */
  private final Map<PeerId, Long> pendingQueries = new HashMap<>();

  private final Map<PeerId, Long> pendingPushes = new HashMap<>();

  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> handle(In<Command, IdentifyRpc, Timer> in) {
    var outbox = new Outbox<IdentifyRpc, Timer, IdentifyEvent>();
    machine.handle(in, nowMs, outbox);
    var effects = new ArrayList<Out<IdentifyRpc, Timer, IdentifyEvent>>();
    outbox.drain(effects::add);
    for (var effect : effects) {
      if (effect
          instanceof Out.Ask<IdentifyRpc, Timer, IdentifyEvent>(var to, long number, var request)) {
        var open = request instanceof IdentifyRpc.Who ? pendingQueries : pendingPushes;
        assertThat(open.put(to, number)).as("one request in flight per peer").isNull();
      }
    }
    return effects;
  }

  private void connect(IdentifyTestPeer peer) {
    assertThat(handle(new In.PeerUp<>(peer.id(), LINK))).hasSize(1);
    assertThat(pendingQueries).containsKey(peer.id());
  }

  /** Delivers a push and returns the resulting events. */
  private List<IdentifyEvent> push(IdentifyTestPeer from, IdentifyMessage message) {
    var effects = handle(new In.Asked<>(from.id(), 1, new IdentifyRpc.Incoming(7, message, false)));
    assertThat(effects).contains(new Out.Reply<>(1, new IdentifyRpc.PushAck()));
    return events(effects);
  }

  /** Delivers a response to the query in flight, starting a query first if there is none. */
  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> respondAs(
      IdentifyTestPeer from, IdentifyMessage message) {
    if (!pendingQueries.containsKey(from.id())) {
      handle(new In.Do<>(new Command.Query(from.id())));
    }
    var incoming = new IdentifyRpc.Incoming(7, message, false);
    return handle(new In.Answered<>(pendingQueries.remove(from.id()), incoming));
  }

  private List<IdentifyEvent> respond(IdentifyMessage message) {
    return events(respondAs(remote, message));
  }

  private Identified identified(List<IdentifyEvent> events) {
    return events.stream()
        .filter(Identified.class::isInstance)
        .map(Identified.class::cast)
        .reduce((one, two) -> two)
        .orElseThrow();
  }

  private static List<IdentifyEvent> events(List<Out<IdentifyRpc, Timer, IdentifyEvent>> effects) {
    return effects.stream()
        .filter(out -> out instanceof Out.Emit)
        .map(out -> ((Out.Emit<IdentifyRpc, Timer, IdentifyEvent>) out).event())
        .toList();
  }

  /** Returns the protocols that were pushed to each peer. */
  private static Map<PeerId, List<String>> pushes(
      List<Out<IdentifyRpc, Timer, IdentifyEvent>> effects) throws MalformedException {
    var pushes = new HashMap<PeerId, List<String>>();
    for (var effect : effects) {
      if (effect
          instanceof
          Out.Ask<IdentifyRpc, Timer, IdentifyEvent>(
              var to,
              long number,
              IdentifyRpc.Outgoing(var message))) {
        assertThat(decoded(message).observedAddress()).isNull();
        pushes.put(to, decoded(message).protocols());
      }
    }
    return pushes;
  }

  private List<Out<IdentifyRpc, Timer, IdentifyEvent>> acknowledgePush(IdentifyTestPeer peer) {
    return handle(new In.Answered<>(pendingPushes.remove(peer.id()), new IdentifyRpc.PushAck()));
  }

  private static IdentifyMessage decoded(Bytes message) throws MalformedException {
    var reader = new IdentifyReader();
    reader.add(message);
    return reader.result();
  }

  @Test
  void queriesEveryPeerThatConnects() {
    assertThat(handle(new In.PeerUp<>(remote.id(), LINK)))
        .containsExactly(new Out.Ask<>(remote.id(), 1, new IdentifyRpc.Who(null)));
  }

  @Test
  void respondsWithAllFieldsAndTheObservedAddress() throws MalformedException {
    connect(remote);
    var effects = handle(new In.Asked<>(remote.id(), 4, new IdentifyRpc.Who(OBSERVED)));

    assertThat(effects).hasSize(1);
    var reply = (Out.Reply<IdentifyRpc, Timer, IdentifyEvent>) effects.getFirst();
    assertThat(reply.exchange()).isEqualTo(4);
    assertThat(decoded(((IdentifyRpc.Outgoing) reply.answer()).message()))
        .isEqualTo(
            new IdentifyMessage(
                self.key(),
                List.of(self.address()),
                List.of(Identify.ID),
                OBSERVED,
                "ipfs/0.1.0",
                "kaiku/0.1.0",
                self.sealed(1)));
  }

  @Test
  void emitsTheIdentityAndObservedAddressFromAResponse() {
    connect(remote);
    var message = remote.message(5);

    assertThat(respond(message))
        .containsExactly(
            new Identified(remote.id(), message, List.of(remote.address()), remote.record(5)),
            new IdentifyEvent.AddressObserved(
                remote.id(), 7, Multiaddr.of("/ip4/198.51.100.1/tcp/5")));
  }

  @Test
  void reportsAFailedQuery() {
    connect(remote);
    var reason = new Reason(ErrorCode.NO_ERROR, "stream reset");

    assertThat(handle(new In.Failed<>(pendingQueries.remove(remote.id()), reason)))
        .containsExactly(
            new Out.Emit<>(new IdentifyEvent.Failed(remote.id(), "stream reset")),
            new Out.After<>(5_000, Timer.RETRY_DUE));
  }

  @Test
  void repeatsAFailedQueryThreeTimes() {
    connect(remote);
    int queries = 0;
    for (; pendingQueries.containsKey(remote.id()) && queries < 10; queries++) {
      handle(
          new In.Failed<>(
              pendingQueries.remove(remote.id()), new Reason(ErrorCode.NO_ERROR, "timeout")));
      handle(new In.Fired<>(Timer.RETRY_DUE));
    }

    assertThat(queries).isEqualTo(4);
  }

  @Test
  void aRetryInFlightUsesUpNoFurtherRetries() {
    connect(remote);
    int queries = 0;
    for (; pendingQueries.containsKey(remote.id()) && queries < 10; queries++) {
      handle(
          new In.Failed<>(
              pendingQueries.remove(remote.id()), new Reason(ErrorCode.NO_ERROR, "timeout")));
      handle(new In.Fired<>(Timer.RETRY_DUE));
      // Another peer's failure starts the same timer.
      handle(new In.Fired<>(Timer.RETRY_DUE));
    }

    assertThat(queries).isEqualTo(4);
  }

  @Test
  void repeatsAFailedPush() throws MalformedException {
    connect(remote);
    respond(remote.message(1));
    handle(new In.Do<>(new Command.SetSelf(self.localMessage("/one"))));
    handle(new In.Fired<>(Timer.PUSH_DUE));
    handle(
        new In.Failed<>(
            pendingPushes.remove(remote.id()), new Reason(ErrorCode.NO_ERROR, "timeout")));

    assertThat(pushes(handle(new In.Fired<>(Timer.RETRY_DUE))))
        .isEqualTo(Map.of(remote.id(), List.of("/one")));
    acknowledgePush(remote);
    assertThat(handle(new In.Fired<>(Timer.RETRY_DUE))).isEmpty();
  }

  @Test
  void queryFailsIfThePeerDisconnectsFirst() {
    connect(remote);
    assertThat(events(handle(new In.PeerDown<>(remote.id()))))
        .containsExactly(
            new IdentifyEvent.Failed(remote.id(), "the peer disconnected before it responded"));
    pendingQueries.clear();
    connect(remote);
    respond(remote.message(1));
    assertThat(handle(new In.PeerDown<>(remote.id()))).isEmpty();
  }

  @Test
  void queriesAgainOnCommand() {
    assertThat(events(handle(new In.Do<>(new Command.Query(remote.id())))))
        .containsExactly(
            new IdentifyEvent.Failed(remote.id(), "there is no connection to the peer"));
    connect(remote);
    respond(remote.message(1));

    assertThat(handle(new In.Do<>(new Command.Query(remote.id()))))
        .containsExactly(new Out.Ask<>(remote.id(), 2, new IdentifyRpc.Who(null)));
  }

  @Test
  void sendsNoSecondQueryWhileOneIsInFlight() {
    connect(remote);
    assertThat(handle(new In.Do<>(new Command.Query(remote.id())))).isEmpty();
  }

  @Test
  void stripsThePeerIdFromTheObservedAddress() {
    connect(remote);
    var js =
        new IdentifyMessage(
            null, List.of(), List.of(), OBSERVED.withPeerId(self.id()), null, null, null);

    assertThat(respond(js)).contains(new IdentifyEvent.AddressObserved(remote.id(), 7, OBSERVED));
  }

  @Test
  void stripsPeerIdsAndDropsAddressesOfOtherPeers() {
    connect(remote);
    var bare = Multiaddr.of("/ip4/192.0.2.9/tcp/1");
    var relayed =
        Multiaddr.of("/ip4/192.0.2.9/tcp/2")
            .withPeerId(other.id())
            .encapsulate(Multiaddr.of("/p2p-circuit"));
    var events =
        respond(
            IdentifyTestPeer.addresses(
                List.of(
                    bare,
                    remote.address().withPeerId(remote.id()),
                    remote.address(),
                    bare.withPeerId(other.id()),
                    relayed.withPeerId(remote.id()),
                    relayed.withPeerId(other.id()),
                    Multiaddr.of("/p2p/" + remote.id()))));

    assertThat(identified(events).addresses()).containsExactly(bare, remote.address(), relayed);
    assertThat(events).contains(new Ignored(remote.id(), Cause.OTHER_PEERS_ADDRESS));
  }

  static Stream<Bytes> wrongKeys() {
    return Stream.of(IdentifyTestPeer.number(3).key(), Bytes.utf8("not a key"), Bytes.EMPTY);
  }

  @ParameterizedTest
  @MethodSource("wrongKeys")
  void ignoresAKeyThatDoesNotMatchThePeerId(Bytes wrong) {
    connect(remote);
    var incoming = remote.message(1).merge(IdentifyTestPeer.key(wrong));
    var events = respond(incoming);

    assertThat(events).contains(new Ignored(remote.id(), Cause.WRONG_PUBLIC_KEY));
    assertThat(identified(events).message().publicKey()).isNull();
    assertThat(identified(events).message().protocols()).isEqualTo(incoming.protocols());
    assertThat(identified(events).record()).isEqualTo(remote.record(1));
  }

  static Stream<Bytes> badRecords() {
    var victim = IdentifyTestPeer.number(2);
    var forger = IdentifyTestPeer.number(3);
    var sealed = victim.sealed(1);
    var tampered = sealed.toArray();
    tampered[tampered.length - 1] ^= 1;
    return Stream.of(
        Bytes.utf8("garbage"),
        Bytes.EMPTY,
        Bytes.wrap(tampered),
        forger.sealed(1),
        SignedEnvelope.seal(
                forger.identity(),
                "libp2p-peer-record",
                Bytes.fromHex("0301"),
                payloadOf(victim.sealed(1)))
            .encoded(),
        SignedEnvelope.seal(
                victim.identity(), "another-domain", Bytes.fromHex("0301"), payloadOf(sealed))
            .encoded(),
        SignedEnvelope.seal(
                victim.identity(), "libp2p-peer-record", Bytes.fromHex("0302"), payloadOf(sealed))
            .encoded());
  }

  private static Bytes payloadOf(Bytes sealed) {
    try {
      return SignedEnvelope.open(sealed, "libp2p-peer-record").payload();
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  @ParameterizedTest
  @MethodSource("badRecords")
  void ignoresAnInvalidRecordAndAcceptsTheRest(Bytes bad) {
    connect(remote);
    var events = respond(remote.message(1).merge(IdentifyTestPeer.record(bad)));

    assertThat(events).contains(new Ignored(remote.id(), Cause.BAD_RECORD));
    assertThat(identified(events).record()).isNull();
    assertThat(identified(events).addresses()).containsExactly(remote.address());
    assertThat(identified(events).message().agentVersion()).isEqualTo("agent/2");
  }

  @Test
  void acceptsARecordInTheRfcFormat() {
    connect(remote);
    var legacy =
        SignedEnvelope.seal(
                remote.identity(),
                "libp2p-routing-state",
                Bytes.utf8("/libp2p/routing-state-record"),
                payloadOf(remote.sealed(9)))
            .encoded();

    assertThat(identified(respond(IdentifyTestPeer.record(legacy))).record())
        .isEqualTo(remote.record(9));
  }

  @Test
  void acceptsARecordOnlyIfItIsNewer() {
    connect(remote);
    assertThat(identified(respond(remote.message(5))).record()).isEqualTo(remote.record(5));

    var same = respond(remote.message(5));
    assertThat(identified(same).record()).isNull();
    assertThat(same).noneMatch(event -> event instanceof Ignored);

    var older = respond(remote.message(4));
    assertThat(identified(older).record()).isNull();
    assertThat(older).contains(new Ignored(remote.id(), Cause.OLD_RECORD));

    assertThat(identified(respond(remote.message(-1))).record())
        .as("sequence numbers are unsigned")
        .isEqualTo(remote.record(-1));
  }

  @Test
  void partialPushKeepsTheOtherFields() {
    connect(remote);
    respond(remote.message(1));
    var after = identified(push(remote, IdentifyTestPeer.protocols("/new/1.0.0")));

    assertThat(after.message().protocols()).containsExactly("/new/1.0.0");
    assertThat(after.message().agentVersion()).isEqualTo("agent/2");
    assertThat(after.addresses()).containsExactly(remote.address());
    assertThat(after.message().publicKey()).as("the key is not retained between messages").isNull();
  }

  @Test
  void acceptsABurstOfTenPushesAndThenOneEveryFiveSeconds() {
    connect(remote);
    var update = IdentifyTestPeer.protocols("/p");
    var rateLimited = new Ignored(remote.id(), Cause.PUSH_RATE);

    for (int i = 0; i < 10; i++) {
      assertThat(push(remote, update)).hasSize(1).doesNotContain(rateLimited);
    }
    assertThat(push(remote, update)).containsExactly(rateLimited);
    nowMs += 4_999;
    assertThat(push(remote, update)).containsExactly(rateLimited);
    nowMs += 1;
    assertThat(push(remote, update)).doesNotContain(rateLimited);
    assertThat(push(remote, update)).containsExactly(rateLimited);
  }

  @Test
  void limitsThePushRateAcrossAllPeers() {
    var update = IdentifyTestPeer.protocols("/p");
    int accepted = 0;
    for (int n = 0; n < 201; n++) {
      var peer = IdentifyTestPeer.number(1_000 + n);
      connect(peer);
      for (int i = 0; i < 10; i++) {
        accepted += (int) push(peer, update).stream().filter(Identified.class::isInstance).count();
      }
    }

    assertThat(accepted).isEqualTo(2_000);
  }

  @Test
  void batchesChangesAndPushesOnlyToPeersThatSupportPush() throws MalformedException {
    connect(remote);
    connect(other);
    respond(remote.message(1));
    respondAs(other, IdentifyTestPeer.protocols(Identify.ID));

    assertThat(handle(new In.Do<>(new Command.SetSelf(self.localMessage("/one")))))
        .containsExactly(new Out.After<>(100, Timer.PUSH_DUE));
    assertThat(handle(new In.Do<>(new Command.SetSelf(self.localMessage("/two"))))).isEmpty();

    assertThat(pushes(handle(new In.Fired<>(Timer.PUSH_DUE))))
        .isEqualTo(Map.of(remote.id(), List.of("/two")));
  }

  @Test
  void changeDuringAPushIsPushedAfterIt() throws MalformedException {
    connect(remote);
    respond(IdentifyTestPeer.protocols(Identify.PUSH));
    handle(new In.Do<>(new Command.SetSelf(self.localMessage("/one"))));
    handle(new In.Fired<>(Timer.PUSH_DUE));
    handle(new In.Do<>(new Command.SetSelf(self.localMessage("/two"))));
    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();

    assertThat(pushes(acknowledgePush(remote))).isEqualTo(Map.of(remote.id(), List.of("/two")));
    assertThat(acknowledgePush(remote)).isEmpty();
  }

  @Test
  void outboundPushesStayBelowTheRemoteRateLimit() throws MalformedException {
    connect(remote);
    respond(IdentifyTestPeer.protocols(Identify.PUSH));
    int pushes = 0;
    for (int change = 0; change < 20; change++) {
      handle(new In.Do<>(new Command.SetSelf(self.localMessage("/change/" + change))));
      nowMs += 100;
      if (!pushes(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty()) {
        pushes++;
        acknowledgePush(remote);
      }
    }
    assertThat(pushes).isEqualTo(8);

    nowMs += 5_000;
    assertThat(pushes(handle(new In.Fired<>(Timer.PUSH_DUE))))
        .isEqualTo(Map.of(remote.id(), List.of("/change/19")));
  }

  @Test
  void pushesToAlreadyConnectedPeersAfterARestart() throws MalformedException {
    connect(remote);
    handle(new In.Do<>(new Command.SetSelf(self.localMessage(Identify.ID))));

    assertThat(pushes(respondAs(remote, IdentifyTestPeer.protocols(Identify.PUSH))))
        .isEqualTo(Map.of(remote.id(), List.of(Identify.ID)));
  }

  @Test
  void pushesNothingWhenNothingChanged() {
    assertThat(handle(new In.Do<>(new Command.SetSelf(self.localMessage(Identify.ID))))).isEmpty();
  }

  @Test
  void queriesAgainIfAPushArrivesBeforeTheResponse() {
    connect(remote);
    push(remote, remote.localMessage("/old", "/new"));

    assertThat(respond(remote.localMessage("/old"))).isEmpty();
    assertThat(pendingQueries).containsKey(remote.id());
    assertThat(respond(remote.localMessage("/old", "/new")))
        .hasAtLeastOneElementOfType(Identified.class);
  }

  @Test
  void skipsThePushToAPeerThatQueriedAfterTheChange() {
    connect(remote);
    respond(remote.message(1));
    handle(new In.Do<>(new Command.SetSelf(self.localMessage("/one"))));
    handle(new In.Asked<>(remote.id(), 1, new IdentifyRpc.Who(OBSERVED)));

    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();
  }

  @Test
  void pushesAChangeOnceThePeerIsKnownToSupportPush() throws MalformedException {
    connect(remote);
    handle(new In.Do<>(new Command.SetSelf(self.localMessage("/one"))));
    assertThat(handle(new In.Fired<>(Timer.PUSH_DUE))).isEmpty();

    assertThat(pushes(respondAs(remote, remote.message(1))))
        .isEqualTo(Map.of(remote.id(), List.of("/one")));
    acknowledgePush(remote);
    assertThat(pushes(respondAs(remote, remote.message(1)))).isEmpty();
  }

  @Test
  void ignoresMessagesFromDisconnectedPeers() {
    assertThat(push(remote, remote.message(1)))
        .containsExactly(new Ignored(remote.id(), Cause.PUSH_RATE));
    connect(remote);
    respond(remote.message(5));
    handle(new In.Do<>(new Command.Query(remote.id())));
    handle(new In.PeerDown<>(remote.id()));
    assertThat(respond(remote.message(6))).isEmpty();

    connect(remote);
    assertThat(identified(respond(remote.message(1))).record())
        .as("a reconnect resets the sequence number")
        .isEqualTo(remote.record(1));
  }

  @Test
  void reportsATruncatedResponse() {
    var many =
        IntStream.range(0, 400).mapToObj(n -> "/protocol/number/" + n).toArray(String[]::new);
    handle(new In.Do<>(new Command.SetSelf(self.localMessage(many))));
    connect(remote);
    var effects = handle(new In.Asked<>(remote.id(), 1, new IdentifyRpc.Who(OBSERVED)));

    assertThat(events(effects)).hasSize(1).first().isInstanceOf(IdentifyEvent.Truncated.class);
  }
}
