package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.text.Printable;
import io.kaiku.trust.proto.ExchangeMessage;
import io.kaiku.trust.proto.OfferMessage;
import java.util.ArrayList;
import java.util.List;

/**
 * A message of the {@link Handshake} or of the {@link TrustExchange}.
 *
 * @param policyVersion the version of the sender's policy, or 0
 * @param policy an encoded {@link SignedPolicy}, or empty
 * @param remainingMs for each credential of a response, the time until the sender's copy ends
 * @param refusal why the sender refuses the receiver's credential or policy, or empty
 * @param wanted the peers whose credentials the sender requests
 */
public record TrustMessage(
    Kind kind,
    long policyVersion,
    Bytes policy,
    List<Bytes> credentials,
    List<Integer> remainingMs,
    String refusal,
    List<Offer> offers,
    List<PeerId> wanted) {

  static final int MAX_CREDENTIALS = 48;
  static final int MAX_OFFERS = 1_024;
  static final int MAX_REFUSAL_CHARS = 400;

  /** The size limit of a message. */
  public static final int MAX_BYTES = 1 << 20;

  /** The purpose of a message. Its code on the wire is its position. */
  @SuppressWarnings("EnumOrdinal")
  public enum Kind {
    /** Anything but the following. */
    PLAIN,
    /** The response to a request for credentials, even if it has none. */
    RESPONSE,
    /**
     * The sender requests all offers and the policy again, because the receiver is a new neighbour
     * or the sender's rules have changed.
     */
    RESTART;

    int code() {
      return ordinal();
    }

    static Kind of(int code) {
      return code >= 0 && code < values().length ? values()[code] : PLAIN;
    }
  }

  /** Announces that the sender has a credential. */
  public record Offer(PeerId peer, long issuedMs) {}

  /** Cuts the refusal, which may quote a certificate, and makes it safe for a log. */
  public TrustMessage {
    refusal =
        Printable.replaceControls(
            refusal.substring(0, Math.min(refusal.length(), MAX_REFUSAL_CHARS)), '?');
  }

  /** Returns a message that has only the version of the sender's policy. */
  static TrustMessage of(Kind kind, long policyVersion) {
    return new TrustMessage(
        kind, policyVersion, Bytes.EMPTY, List.of(), List.of(), "", List.of(), List.of());
  }

  TrustMessage withPolicy(Bytes encoded) {
    return new TrustMessage(
        kind, policyVersion, encoded, credentials, remainingMs, refusal, offers, wanted);
  }

  TrustMessage withCredentials(List<Bytes> encoded) {
    return new TrustMessage(
        kind, policyVersion, policy, encoded, List.of(), refusal, offers, wanted);
  }

  TrustMessage withHeld(List<Credential> held, long nowMs) {
    List<Bytes> encoded = held.stream().map(Credential::encoded).toList();
    List<Integer> remaining =
        held.stream()
            .map(one -> Math.clamp(one.expiresMs() - nowMs, 0, Integer.MAX_VALUE))
            .toList();
    return new TrustMessage(
        kind, policyVersion, policy, encoded, remaining, refusal, offers, wanted);
  }

  TrustMessage withRefusal(String reason) {
    return new TrustMessage(
        kind, policyVersion, policy, credentials, remainingMs, reason, offers, wanted);
  }

  TrustMessage withOffers(List<Offer> held) {
    return new TrustMessage(
        kind, policyVersion, policy, credentials, remainingMs, refusal, held, wanted);
  }

  TrustMessage withWanted(List<PeerId> peers) {
    return new TrustMessage(
        kind, policyVersion, policy, credentials, remainingMs, refusal, offers, peers);
  }

  /** Returns the protobuf form. */
  public Bytes encode() {
    var message =
        ExchangeMessage.newBuilder()
            .setKind(kind.code())
            .setPolicyVersion(policyVersion)
            .setPolicy(ProtoBytes.toByteString(policy))
            .addAllRemainingMs(remainingMs)
            .setRefusal(refusal);
    credentials.forEach(encoded -> message.addCredentials(ProtoBytes.toByteString(encoded)));
    wanted.forEach(peer -> message.addWanted(ProtoBytes.toByteString(peer.bytes())));
    for (Offer offer : offers) {
      message.addOffers(
          OfferMessage.newBuilder()
              .setPeer(ProtoBytes.toByteString(offer.peer.bytes()))
              .setIssuedMs(offer.issuedMs));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message. It verifies neither credentials nor the policy. */
  public static TrustMessage decode(Bytes encoded) throws MalformedException {
    ExchangeMessage message = TrustLimits.EXCHANGE_MESSAGE.parse(encoded, ExchangeMessage.parser());
    List<Offer> offers = new ArrayList<>();
    for (OfferMessage offer : message.getOffersList()) {
      offers.add(
          new Offer(
              PeerId.fromBytes(ProtoBytes.fromByteString(offer.getPeer()).compact()),
              offer.getIssuedMs()));
    }
    List<PeerId> wanted = new ArrayList<>();
    for (var peer : message.getWantedList()) {
      wanted.add(PeerId.fromBytes(ProtoBytes.fromByteString(peer)));
    }
    return new TrustMessage(
        Kind.of(message.getKind()),
        message.getPolicyVersion(),
        ProtoBytes.fromByteString(message.getPolicy()),
        message.getCredentialsList().stream().map(ProtoBytes::fromByteString).toList(),
        List.copyOf(message.getRemainingMsList()),
        message.getRefusal(),
        offers,
        wanted);
  }
}
