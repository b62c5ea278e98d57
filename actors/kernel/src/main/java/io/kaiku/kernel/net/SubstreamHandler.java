package io.kaiku.kernel.net;

import io.kaiku.kernel.error.ErrorCode;

/**
 * Handles the inbound substreams of a connection. The methods are called on the connection's event
 * loop and must not block.
 */
public interface SubstreamHandler {
  /** Rejects every substream, for a connection that serves no protocol. */
  SubstreamHandler REJECT_ALL =
      new SubstreamHandler() {
        @Override
        public boolean supports(String protocol) {
          return false;
        }

        @Override
        public void opened(Substream substream) {
          substream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
        }
      };

  /**
   * Returns whether to accept a proposed protocol. If not, the remote peer receives {@code na}.
   * Must be cheap, because a remote peer can send many proposals.
   */
  boolean supports(String protocol);

  /**
   * Takes ownership of a negotiated substream, whose protocol {@link #supports} has just accepted.
   * A handler that is at capacity should reset it with {@code RESOURCE_LIMIT_EXCEEDED}.
   */
  void opened(Substream substream);
}
