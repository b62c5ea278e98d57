package io.kaiku.kernel.record;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.PeerRecordMessage;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import java.util.ArrayList;
import java.util.List;

/**
 * The listen addresses that a peer advertises (libp2p specs: RFC 0003). Sign a record with {@link
 * #seal}, and verify a received one with {@link SignedRecord#open}.
 *
 * <p>Deviation from the specification: records are signed with the domain {@code
 * libp2p-peer-record} and the payload type {@code 0x0301}, as in other implementations. Records
 * with the domain and type of the RFC are also accepted.
 *
 * @param peer the peer that the record describes
 * @param seq an unsigned sequence number; a record with a higher number is newer
 * @param addresses the addresses; duplicates and empty addresses are removed
 */
public record PeerRecord(PeerId peer, long seq, List<Multiaddr> addresses) {
  /** The signature domain of peer records. */
  public static final String DOMAIN = "libp2p-peer-record";

  /** The multicodec of peer records. */
  public static final Bytes PAYLOAD_TYPE = Bytes.fromHex("0301");

  /** The maximum number of addresses in a decoded record. */
  public static final int MAX_ADDRESSES = 128;

  private static final String RFC_DOMAIN = "libp2p-routing-state";
  private static final Bytes RFC_PAYLOAD_TYPE = Bytes.utf8("/libp2p/routing-state-record");

  /** The limits that an encoded record must satisfy. */
  public static final ProtoLimits LIMITS = RecordLimits.PEER_RECORD_MESSAGE;

  public PeerRecord {
    addresses = addresses.stream().filter(address -> !address.isEmpty()).distinct().toList();
  }

  /**
   * Verifies and decodes a signed record.
   *
   * @throws MalformedException if the envelope or the record exceeds a limit, the signature is
   *     invalid, or the signer is not the peer that the record describes
   */
  static PeerRecord open(Bytes envelope) throws MalformedException {
    SignedEnvelope opened =
        SignedEnvelope.open(envelope, type -> type.equals(RFC_PAYLOAD_TYPE) ? RFC_DOMAIN : DOMAIN);
    Bytes type = opened.payloadType();
    if (!type.equals(PAYLOAD_TYPE) && !type.equals(RFC_PAYLOAD_TYPE)) {
      throw new MalformedException("envelope contains no peer record; its payload type is " + type);
    }
    PeerRecord record = decode(opened.payload());
    if (!record.peer.matches(opened.signerKey())) {
      throw new MalformedException(
          "record of " + record.peer + " was signed by " + opened.signer());
    }
    return record;
  }

  /**
   * Decodes an unsigned record, as produced by {@link #encoded}. Invalid addresses are skipped,
   * because they may use protocols that were defined after this release.
   *
   * @throws MalformedException if the record is invalid or exceeds {@link #LIMITS}
   */
  public static PeerRecord decode(Bytes bytes) throws MalformedException {
    PeerRecordMessage message = LIMITS.parse(bytes, PeerRecordMessage.parser());
    PeerId peer = PeerId.fromBytes(ProtoBytes.fromByteString(message.getPeerId()));
    List<Multiaddr> addresses = new ArrayList<>(message.getAddressesCount());
    for (PeerRecordMessage.AddressInfo info : message.getAddressesList()) {
      try {
        addresses.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(info.getMultiaddr())));
      } catch (MalformedException e) {
        // An unsupported address does not invalidate the other addresses.
      }
    }
    return new PeerRecord(peer, message.getSeq(), addresses);
  }

  /**
   * Signs this record.
   *
   * @throws IllegalArgumentException if the signer is not the peer that the record describes
   */
  public SignedEnvelope seal(Identity signer) {
    return seal(signer, DOMAIN, PAYLOAD_TYPE);
  }

  /**
   * Signs this record with the domain and payload type of RFC 0003, which is the only form that
   * rust-libp2p accepts in the rendezvous protocol.
   *
   * @throws IllegalArgumentException if the signer is not the peer that the record describes
   */
  public SignedEnvelope sealAsInRfc(Identity signer) {
    return seal(signer, RFC_DOMAIN, RFC_PAYLOAD_TYPE);
  }

  private SignedEnvelope seal(Identity signer, String domain, Bytes payloadType) {
    if (!signer.peerId().equals(peer)) {
      throw new IllegalArgumentException(
          "the record of " + peer + " cannot be sealed by " + signer.peerId());
    }
    return SignedEnvelope.seal(signer, domain, payloadType, encoded());
  }

  /** Returns the protobuf form of the record, without a signature. */
  public Bytes encoded() {
    PeerRecordMessage.Builder message =
        PeerRecordMessage.newBuilder().setPeerId(ProtoBytes.toByteString(peer.bytes())).setSeq(seq);
    for (Multiaddr address : addresses) {
      message.addAddresses(
          PeerRecordMessage.AddressInfo.newBuilder()
              .setMultiaddr(ProtoBytes.toByteString(address.bytes())));
    }
    return ProtoBytes.encode(message.build());
  }
}
