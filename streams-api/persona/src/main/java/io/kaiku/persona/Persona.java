package io.kaiku.persona;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.persona.core.SignedOffer;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.internal.spi.ApiStages;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * A long-lived identity that can be called without having a public address. Its key never enters a
 * transport handshake: it connects with short-lived transport identities, and discloses one only to
 * the callers that its policy accepts, in sealed messages on a public {@link Channel} or at a door.
 *
 * <pre>{@code
 * Persona me =
 *     Persona.builder().keyFile(file).name("Alice").channel(Channel.topic("calls", seed)).start();
 * me.onCall(caller -> me.book().knows(caller) ? Disclose.DIRECT : Disclose.NOTHING);
 * me.accept((call, substream) -> serve(call.persona(), substream), "/weather/1");
 *
 * me.call(card, "weather").thenCompose(call -> call.open("/weather/1"));
 * }</pre>
 *
 * <p>This class is thread-safe. Policies, handlers, listeners and the callbacks of returned stages
 * run on virtual threads, and may block.
 */
public final class Persona implements AutoCloseable {
  private final Card card;
  private final ContactBook book;
  private final Switchboard switchboard;

  Persona(Card card, ContactBook book, Switchboard switchboard) {
    this.card = card;
    this.book = book;
    this.switchboard = switchboard;
  }

  /** Returns a new builder. */
  public static PersonaBuilder builder() {
    return new PersonaBuilder();
  }

  /** Returns the ID of this persona, which is derived from its public key. */
  public PeerId id() {
    return card.persona();
  }

  /** Returns the card that was signed at the start. Give it to those who may call. */
  public Card card() {
    return card;
  }

  /**
   * Returns the address book. Its personas keep their share of the limits during a flood of calls.
   */
  public ContactBook book() {
    return book;
  }

  /**
   * Sets the policy that decides on each inbound call. Until then, all calls are refused. It is
   * called concurrently. If it throws, or still runs when the caller gives up, the call is refused.
   */
  public void onCall(Function<Caller, Disclose> policy) {
    switchboard.setPolicy(Objects.requireNonNull(policy, "policy"));
  }

  /**
   * Serves protocols to the other side of any call, whatever its service and whichever side has
   * called. The handler gets each substream on a new virtual thread, with the latest call of its
   * persona. If it throws, the substream is reset.
   *
   * @throws KaikuException.AlreadyServed if one of the protocols already has a handler
   */
  public Registration accept(BiConsumer<Call, PeerSubstream> handler, String... protocols) {
    return switchboard
        .calls()
        .accept(Objects.requireNonNull(handler, "handler"), List.of(protocols));
  }

  /**
   * Accepts the datagram flows of a protocol from the other side of any call, like {@link #accept}.
   *
   * @throws KaikuException.AlreadyServed if the protocol already has a datagram handler
   */
  public Registration acceptDatagrams(BiConsumer<Call, PeerDatagrams> handler, String protocol) {
    return switchboard
        .calls()
        .datagrams()
        .accept(Objects.requireNonNull(handler, "handler"), protocol);
  }

  /** Calls a persona like {@link #call(Card, String, Disclose)}, with {@link Disclose#DIRECT}. */
  public CompletionStage<Call> call(Card callee, String service) {
    return call(callee, service, Disclose.DIRECT);
  }

  /**
   * Calls a persona on the channels that both have, one after another, and then at its door. This
   * side discloses itself only after the callee has done so.
   *
   * @return a stage that completes when the two sides are connected. It fails with {@link
   *     KaikuException.Unreachable} if the callee is absent, refuses or cannot be connected, and
   *     with {@link KaikuException.Misconfigured} if the card has expired or names no usable
   *     channel
   */
  public CompletionStage<Call> call(Card callee, String service, Disclose disclose) {
    return ApiStages.inCallerContext(
        CompletableFuture.supplyAsync(
            () -> {
              checkCall(callee, service, disclose);
              return switchboard.call(callee.signed(), service, disclose);
            },
            ApiStages::runCallback));
  }

  private void checkCall(Card callee, String service, Disclose disclose) {
    checkOffer(service, "");
    if (callee.persona().equals(id())) {
      throw new KaikuException.Misconfigured(
          "card", "a persona cannot call itself", "use the card of another persona");
    }
    if (!callee.expires().isAfter(Instant.now())) {
      throw new KaikuException.Misconfigured(
          "card",
          "the card of " + callee + " expired at " + callee.expires(),
          "get a new one from its owner");
    }
    if (disclose.equals(Disclose.NOTHING)
        || (disclose.equals(Disclose.RELAYED) && card.doors().isEmpty())) {
      throw new KaikuException.Misconfigured(
          "doors",
          "this persona cannot call with Disclose." + disclose,
          "use DIRECT, or RELAYED together with PersonaBuilder.doors");
    }
  }

  /**
   * Publishes this persona's card with a service on its channels, repeatedly until the registration
   * is closed. Durable channels are used only if it has no other. Calls need no offer.
   *
   * <p>An offer is not encrypted, so the peer or ledger to which it is handed learns which IP
   * address this persona has.
   *
   * @param terms one line of at most 1,024 bytes, which may be empty
   * @throws KaikuException.Misconfigured if a text is invalid, the service is already offered, or
   *     the persona has no channel
   */
  public Registration offer(String service, String terms) {
    checkOffer(service, terms);
    if (card.channels().isEmpty()) {
      throw new KaikuException.Misconfigured(
          "channel", "an offer needs a channel", "add one with PersonaBuilder.channel");
    }
    return switchboard
        .offers()
        .add(new SignalCommand.Offer(switchboard.offerRoutes(), card.signed(), service, terms));
  }

  private static void checkOffer(String service, String terms) {
    try {
      SignedOffer.check(service, terms);
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured("service", e);
    }
  }

  /**
   * Passes the offers of other personas to a listener, one at a time, until the registration is
   * closed. An offer arrives again each time it is published, which is every 30 seconds on a topic.
   */
  public Registration onOffer(Consumer<Offer> listener) {
    return switchboard.offers().listen(listener);
  }

  /**
   * Returns the peer of the current transport identity, for its addresses and the state of its NAT
   * traversal. Whatever else you do with it can link that identity to this persona. Do not stop it.
   */
  public Peer transport() {
    return switchboard.endpoints().transport();
  }

  /**
   * Replaces the transport identity with a new one, and blocks until that is listening. The old one
   * serves its calls for up to ten minutes. This also happens daily, and when the host gets a new
   * IP address, in which case the old one stops at once.
   */
  public void rotate() {
    switchboard.endpoints().rotate();
  }

  Switchboard switchboard() {
    return switchboard;
  }

  /** Returns the ActorSystem of this persona's peers, for running Pekko streams. */
  public ActorSystem<?> system() {
    return switchboard.doorPeer().system();
  }

  /**
   * Ends all calls and stops all peers of this persona. Blocks until they have stopped. Idempotent.
   */
  @Override
  public void close() {
    switchboard.close();
  }
}
