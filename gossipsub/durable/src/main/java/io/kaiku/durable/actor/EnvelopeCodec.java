package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.LinkCodec;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the messages of durable topics for a link. Batches wait behind all other messages, so
 * that a transfer does not delay leases and acknowledgements.
 */
final class EnvelopeCodec implements LinkCodec<Envelope> {
  /** Requests are repeated, so an older message is of no use. */
  private static final long TTL_MS = 30_000;

  @Override
  public @Nullable Envelope decode(PeerId from, String protocol, Bytes message)
      throws MalformedException {
    return Envelope.decode(message);
  }

  @Override
  public LinkCodec.Frame encode(Envelope envelope, String protocol) {
    boolean isBulk = !envelope.batches().isEmpty();
    return new LinkCodec.Frame(envelope.encodeDelimited(), isBulk ? 1 : 0, TTL_MS, null, false);
  }
}
