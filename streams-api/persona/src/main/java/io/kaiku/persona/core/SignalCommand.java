package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.util.List;

/** An input of {@link Signalling}. A command for a call that has ended has no effect. */
public sealed interface SignalCommand {
  /** A channel has delivered a message. */
  record Deliver(ChannelRoute route, Bytes message) implements SignalCommand {}

  /**
   * A channel that stores messages has delivered those that may still matter, the oldest first.
   * Later ones follow.
   */
  record Backlog(ChannelRoute route, List<Bytes> messages) implements SignalCommand {}

  /** Publishes an offer on channels until it is withdrawn. It replaces one for the same service. */
  record Offer(List<ChannelRoute> routes, SignedCard card, String service, String terms)
      implements SignalCommand {}

  /** Stops publishing the offer of a service. */
  record Withdraw(String service) implements SignalCommand {}

  /**
   * Starts a call with a REQUEST.
   *
   * @param call a random ID, which is not sent
   */
  record Request(Bytes call, ChannelRoute route, SignedCard callee, String service)
      implements SignalCommand {}

  /** Accepts a call after {@link SignalEvent.Requested}, and sends the ANSWER. */
  record Answer(Bytes call, Identity transport, Disclosure disclosure) implements SignalCommand {}

  /**
   * Sends the CONFIRM, after the caller's {@link SignalEvent.Disclosed}.
   *
   * @param isPunching whether a hole punch is in progress, which delays {@link SignalEvent.Dial}
   */
  record Confirm(Bytes call, Identity transport, Disclosure disclosure, boolean isPunching)
      implements SignalCommand {}

  /** Sends the SYNC, after the callee's {@link SignalEvent.Disclosed}; see {@link Confirm}. */
  record Sync(Bytes call, boolean isPunching) implements SignalCommand {}

  /** The two transport identities are connected. Valid after {@link Confirm} or {@link Sync}. */
  record Connected(Bytes call) implements SignalCommand {}

  /** Refuses or abandons a call. Nothing is sent and no event follows. */
  record End(Bytes call) implements SignalCommand {}
}
