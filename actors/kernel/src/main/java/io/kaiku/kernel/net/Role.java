package io.kaiku.kernel.net;

/**
 * The role of a peer in protocol negotiation and in the security handshake.
 *
 * <p>The dialer is normally the initiator. In hole punching both peers dial at once, so DCUtR
 * assigns the roles (libp2p specs: DCUtR).
 */
public enum Role {
  /** Sends the first message and proposes protocols. */
  INITIATOR,
  /** Waits for the initiator and accepts or rejects its proposals. */
  RESPONDER
}
