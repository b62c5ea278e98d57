package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The message of identify and identify/push (libp2p specs, identify/README.md, "The Identify
 * Message"). A push may be partial: absent or empty fields are unchanged.
 *
 * @param publicKey the sender's encoded public key
 * @param listenAddresses the sender's listen addresses, with or without {@code /p2p}
 * @param protocols the protocol IDs that the sender supports
 * @param observedAddress the receiver's address as the sender sees it
 * @param protocolVersion the protocol family, such as {@code ipfs/0.1.0}
 * @param agentVersion the implementation, such as {@code kaiku/1.0.0}
 * @param signedPeerRecord an encoded envelope that contains a peer record
 */
public record IdentifyMessage(
    @Nullable Bytes publicKey,
    List<Multiaddr> listenAddresses,
    List<String> protocols,
    @Nullable Multiaddr observedAddress,
    @Nullable String protocolVersion,
    @Nullable String agentVersion,
    @Nullable Bytes signedPeerRecord) {

  /** The message without any field. */
  public static final IdentifyMessage EMPTY =
      new IdentifyMessage(null, List.of(), List.of(), null, null, null, null);

  public IdentifyMessage {
    listenAddresses = List.copyOf(listenAddresses);
    protocols = List.copyOf(protocols);
  }

  /** Returns this message with the fields that are present in {@code later} replaced. */
  public IdentifyMessage merge(IdentifyMessage later) {
    return new IdentifyMessage(
        later.publicKey != null ? later.publicKey : publicKey,
        later.listenAddresses.isEmpty() ? listenAddresses : later.listenAddresses,
        later.protocols.isEmpty() ? protocols : later.protocols,
        later.observedAddress != null ? later.observedAddress : observedAddress,
        later.protocolVersion != null ? later.protocolVersion : protocolVersion,
        later.agentVersion != null ? later.agentVersion : agentVersion,
        later.signedPeerRecord != null ? later.signedPeerRecord : signedPeerRecord);
  }

  IdentifyMessage withObservedAddress(Multiaddr observed) {
    return merge(new IdentifyMessage(null, List.of(), List.of(), observed, null, null, null));
  }

  IdentifyMessage withoutKey() {
    return new IdentifyMessage(
        null,
        listenAddresses,
        protocols,
        observedAddress,
        protocolVersion,
        agentVersion,
        signedPeerRecord);
  }

  IdentifyMessage withoutRecord() {
    return new IdentifyMessage(
        publicKey,
        listenAddresses,
        protocols,
        observedAddress,
        protocolVersion,
        agentVersion,
        null);
  }

  /** Returns only the fields that stay valid until a later message replaces them. */
  IdentifyMessage persistentFields() {
    return new IdentifyMessage(
        null, listenAddresses, protocols, null, protocolVersion, agentVersion, null);
  }
}
