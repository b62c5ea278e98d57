package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.CompressingCodec;
import io.kaiku.node.carrier.LinkCodec;
import io.kaiku.node.carrier.LoopAffinity;
import io.kaiku.node.carrier.SparseAcks;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the messages of durable topics for a link. Batches wait behind all other messages, so
 * that a transfer does not delay leases and acknowledgements. Pulses go first, so that the polls of
 * thousands of topics do not make a member look absent.
 */
final class EnvelopeCodec implements CompressingCodec<Envelope>, LoopAffinity, SparseAcks {
  /** Requests are repeated, so an older message is of no use. */
  private static final long TTL_MS = 30_000;

  /** A renewal and its response count for at most as long as a lease. */
  private static final long RENEWAL_TTL_MS = DurableMessage.Leases.DURATION_MS;

  private static final long ACK_INTERVAL_MS = 100;

  /** Knows the data centres and the settings of topics; null if nothing is compressed. */
  private final @Nullable PubSub pubSub;

  EnvelopeCodec(@Nullable PubSub pubSub) {
    this.pubSub = pubSub;
  }

  /** The {@link RoutingActor} only passes messages on. */
  @Override
  public boolean mayRunOn(Executor loop) {
    return true;
  }

  @Override
  public long ackIntervalMs() {
    return ACK_INTERVAL_MS;
  }

  @Override
  public boolean isExpendable(LinkCodec.Frame frame) {
    return frame.ttlMs() <= RENEWAL_TTL_MS;
  }

  @Override
  public boolean hasDataCentre() {
    return pubSub != null && !pubSub.settings().router().dataCentre().isEmpty();
  }

  @Override
  public @Nullable String remoteDataCentreOf(PeerId peer) {
    return pubSub == null ? null : pubSub.remoteDataCentreOf(peer);
  }

  /** A page mixes publishers between its batches, and dead letters do so within one. */
  @Override
  public List<Bytes> sectionsOf(Envelope envelope, Bytes encoded) {
    if (pubSub == null
        || envelope.batches().isEmpty()
        || DeadLetterRecord.isDeadLetters(envelope.topic())
        || !pubSub.compresses(envelope.topic())) {
      return List.of();
    }
    return envelope.message() instanceof DurableMessage.Append
            || envelope.message() instanceof DurableMessage.Forwarded
        ? List.of(encoded)
        : Envelope.splitBetweenPublishers(encoded);
  }

  @Override
  public @Nullable Envelope decode(PeerId from, String protocol, Bytes message)
      throws MalformedException {
    return Envelope.decode(message);
  }

  @Override
  public LinkCodec.Frame encode(Envelope envelope, String protocol) {
    return new LinkCodec.Frame(
        envelope.encodeDelimited(), priorityOf(envelope), ttlMsOf(envelope), null, false);
  }

  private static long ttlMsOf(Envelope envelope) {
    return envelope.message() instanceof DurableMessage.Renew
            || envelope.message() instanceof DurableMessage.Renewed
        ? RENEWAL_TTL_MS
        : TTL_MS;
  }

  private static int priorityOf(Envelope envelope) {
    if (envelope.message() instanceof DurableMessage.Announce) {
      return 0;
    }
    // The parts of a session must not overtake each other.
    return envelope.batches().isEmpty() && !(envelope.message() instanceof DurableMessage.Supply)
        ? 1
        : 2;
  }
}
