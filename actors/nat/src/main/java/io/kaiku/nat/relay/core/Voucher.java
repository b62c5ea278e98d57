package io.kaiku.nat.relay.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.nat.proto.ReservationVoucher;

/** Signs and verifies reservation vouchers (libp2p specs: relay/circuit-v2.md). */
public final class Voucher {
  private static final String DOMAIN = "libp2p-relay-rsvp";
  private static final Bytes TYPE = Bytes.fromHex("0302");

  private Voucher() {}

  /** Returns a signed voucher that expires at a Unix time. */
  public static Bytes sign(Identity relay, PeerId peer, long expiresAtSeconds) {
    ReservationVoucher voucher =
        ReservationVoucher.newBuilder()
            .setRelay(ProtoBytes.toByteString(relay.peerId().bytes()))
            .setPeer(ProtoBytes.toByteString(peer.bytes()))
            .setExpiration(expiresAtSeconds)
            .build();
    return SignedEnvelope.seal(relay, DOMAIN, TYPE, ProtoBytes.encode(voucher)).encoded();
  }

  /** Throws unless the relay has signed the voucher for this peer and it has not expired. */
  public static void verify(Bytes voucher, PeerId relay, PeerId peer, long nowSeconds)
      throws MalformedException {
    SignedEnvelope envelope = SignedEnvelope.open(voucher, DOMAIN);
    ReservationVoucher payload =
        RelayMessageLimits.RESERVATION_VOUCHER.parse(
            envelope.payload(), ReservationVoucher.parser());
    if (!PeerId.of(envelope.signerKey()).equals(relay)
        || !ProtoBytes.fromByteString(payload.getRelay()).equals(relay.bytes())
        || !ProtoBytes.fromByteString(payload.getPeer()).equals(peer.bytes())) {
      throw new MalformedException("the voucher is not from this relay, or not for this peer");
    }
    if (payload.getExpiration() <= nowSeconds) {
      throw new MalformedException("the voucher has expired; check the clocks of both peers");
    }
  }
}
