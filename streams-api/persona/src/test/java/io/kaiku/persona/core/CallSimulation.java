package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Personas on one simulated public channel. It plays their applications and their transport peers.
 */
final class CallSimulation {
  static final long EPOCH_MS = 1_800_000_000_000L;
  static final ChannelRoute TOPIC = new ChannelRoute("topic/calls", 1_000, Optional.empty());

  /** Everything that has been published, in order. */
  final List<Bytes> published = new ArrayList<>();

  final SplittableRandom random;
  ChannelRoute route = TOPIC;

  /** Returns the delay of each copy of a message that one persona receives. */
  Function<Bytes, List<Long>> delays = message -> List.of(50L);

  private final Map<PeerId, Member> members = new LinkedHashMap<>();
  private final SimNetwork<SignalCommand, Void, SignalTimer, SignalEvent> network;

  /** One persona. */
  final class Member {
    final PersonaKeys keys = keys(random);
    final SignedCard card = card(keys);
    final List<SignalEvent> events = new ArrayList<>();
    final Set<PeerId> contacts = new LinkedHashSet<>();
    final long skewMs;
    Identity transport = Identity.generate(KeyType.ED25519, random);
    Multiaddr address = randomAddress();
    boolean accepts = true;
    private final Set<Bytes> outbound = new LinkedHashSet<>();
    private final SimPeer<SignalCommand, Void, SignalTimer, SignalEvent> peer;
    private @Nullable Signalling machine;

    private Member(long skewMs) {
      this.skewMs = skewMs;
      members.put(card.id(), this);
      peer = network.add(card.id());
    }

    Bytes call(Member callee) {
      return call(callee.card, route);
    }

    Bytes call(SignedCard callee, ChannelRoute on) {
      Bytes id = randomBytes(16);
      outbound.add(id);
      tell(new SignalCommand.Request(id, on, callee, "weather"));
      return id;
    }

    void tell(SignalCommand command) {
      network.command(peer, command);
    }

    void deliver(Bytes message) {
      tell(new SignalCommand.Deliver(route, message));
    }

    void restart() {
      network.relaunch(peer);
    }

    void changeNetwork() {
      transport = Identity.generate(KeyType.ED25519, random);
      address = randomAddress();
    }

    Disclosure disclosure() {
      return new Disclosure(transport.publicKey(), Bytes.utf8("connect"), List.of(address));
    }

    <E> List<E> events(Class<E> type) {
      return events.stream().filter(type::isInstance).map(type::cast).toList();
    }

    long dropped(SignalEvent.Cause cause) {
      return events.stream().filter(new SignalEvent.Dropped(cause)::equals).count();
    }

    boolean isEstablished(Bytes call) {
      return events.contains(new SignalEvent.Established(call));
    }

    private void onEvent(SignalEvent event) {
      events.add(event);
      switch (event) {
        case SignalEvent.Publish publish -> broadcast(publish.route(), publish.message());
        case SignalEvent.Requested request ->
            tell(
                accepts
                    ? new SignalCommand.Answer(request.call(), transport, disclosure())
                    : new SignalCommand.End(request.call()));
        case SignalEvent.Disclosed disclosed -> {
          Bytes call = disclosed.call();
          tell(
              outbound.contains(call)
                  ? new SignalCommand.Confirm(call, transport, disclosure(), true)
                  : new SignalCommand.Sync(call, true));
          if (connects) {
            network.after(200, () -> tell(new SignalCommand.Connected(call)));
          }
        }
        default -> {}
      }
    }
  }

  /** Whether the transport identities of a call get connected. */
  boolean connects = true;

  CallSimulation(long seed) {
    random = new SplittableRandom(seed);
    network = SimNetwork.seeded(seed, this::spawn);
    network.told((peer, event) -> member(peer.id()).onEvent(event));
  }

  private Machine<SignalCommand, Void, SignalTimer, SignalEvent> spawn(
      PeerId id, RandomGenerator own) {
    Member member = member(id);
    long offsetMs = EPOCH_MS + member.skewMs;
    var machine =
        new Signalling(member.keys, member.contacts::contains, own, offsetMs + network.nowMs());
    member.machine = machine;
    return (in, nowMs, out) -> machine.handle(in, offsetMs + nowMs, out);
  }

  private Member member(PeerId id) {
    return Objects.requireNonNull(members.get(id));
  }

  Member add() {
    return add(0);
  }

  Member add(long skewMs) {
    return new Member(skewMs);
  }

  private void broadcast(ChannelRoute on, Bytes message) {
    published.add(message);
    for (Member member : members.values()) {
      for (long delayMs : delays.apply(message)) {
        network.after(delayMs, () -> member.tell(new SignalCommand.Deliver(on, message)));
      }
    }
  }

  void run(long ms) {
    network.runForMs(ms);
  }

  long nowMs() {
    return EPOCH_MS + network.nowMs();
  }

  /** Lets all timers expire, and checks that no call has left anything behind. */
  void assertNoStateRemains() {
    run(3_600_000);
    for (Member member : members.values()) {
      assertThat(Objects.requireNonNull(member.machine).entries()).isZero();
    }
  }

  Bytes randomBytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }

  private Multiaddr randomAddress() {
    return Multiaddr.of(
        "/ip4/45."
            + random.nextInt(256)
            + "."
            + random.nextInt(256)
            + ".2/tcp/"
            + random.nextInt(1_024, 65_536));
  }

  static PersonaKeys keys(RandomGenerator random) {
    try {
      return new PersonaKeys(Identity.generate(KeyType.ED25519, random));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  static SignedCard card(PersonaKeys keys) {
    try {
      return SignedCard.sign(
          keys,
          new SignedCard.Content(
              "someone", List.of("weather"), List.of(TOPIC.channel()), List.of(), 0, 2 * EPOCH_MS));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns the first transmission of a request, which no state machine has sent. */
  Bytes request(PersonaKeys caller, SignedCard callee) {
    var seals = new Seals(caller.identity(), random);
    var message = CallMessage.request(caller.identity().publicKey(), "weather", randomBytes(32));
    try {
      return seals.seal(
          seals.draft(route.channel(), callee.id(), Bytes.EMPTY, message, Optional.empty()),
          callee.cardKey(),
          Bytes.EMPTY,
          0,
          nowMs());
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
