package io.kaiku.persona.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.persona.proto.CardPayload;
import java.util.ArrayList;
import java.util.List;

/**
 * A card whose signature and fields have been checked. It may have expired.
 *
 * @param cardKey the X25519 key to which requests are sealed
 * @param encoded the signed envelope
 */
public record SignedCard(PublicKey persona, Bytes cardKey, Content content, Bytes encoded) {
  /** The maximum number of purposes, and of channels. */
  public static final int MAX_LABELS = 8;

  public static final int MAX_DOORS = 4;
  static final int MAX_BYTES = 2_560;

  static final int MAX_DOOR_BYTES = 256;
  private static final String DOMAIN = "kaiku-persona-card";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("/kaiku/card/1");
  private static final String TEXT_PREFIX = "kaiku-card:";
  private static final String TEXT_VERSION = "1:";

  /**
   * What the persona chooses to state.
   *
   * @param doors addresses of the form {@code …/p2p/RELAY/p2p-circuit/p2p/DOOR}
   */
  public record Content(
      String name,
      List<String> purposes,
      List<String> channels,
      List<Multiaddr> doors,
      long issuedMs,
      long expiresMs) {

    private void check() throws MalformedException {
      Labels.check("the name", name);
      checkAll("purpose", purposes);
      checkAll("channel", channels);
      if (doors.size() > MAX_DOORS) {
        throw new MalformedException("a card has at most " + MAX_DOORS + " doors");
      }
      for (Multiaddr door : doors) {
        Multiaddr relay = door.decapsulate(Protocol.P2P_CIRCUIT);
        if (!door.has(Protocol.P2P_CIRCUIT)
            || door.peerId().isEmpty()
            || relay.peerId().isEmpty()
            || relay.has(Protocol.P2P_CIRCUIT)
            || door.bytes().size() > MAX_DOOR_BYTES) {
          throw new MalformedException(
              "a door must be …/p2p/RELAY/p2p-circuit/p2p/DOOR, in at most "
                  + MAX_DOOR_BYTES
                  + " bytes");
        }
      }
      if (issuedMs < 0 || expiresMs <= issuedMs) {
        throw new MalformedException("the card expires before it is issued");
      }
    }

    private static void checkAll(String what, List<String> labels) throws MalformedException {
      if (labels.size() > MAX_LABELS) {
        throw new MalformedException("a card has at most " + MAX_LABELS + " " + what + "s");
      }
      for (String label : labels) {
        Labels.check("a " + what, label);
      }
    }
  }

  /** Checks and signs a card. */
  public static SignedCard sign(PersonaKeys keys, Content content) throws MalformedException {
    content.check();
    CardPayload.Builder payload =
        CardPayload.newBuilder()
            .setName(content.name)
            .addAllPurposes(content.purposes)
            .setCardKey(ProtoBytes.toByteString(keys.cardKey().publicKey()))
            .addAllChannels(content.channels)
            .setIssuedMs(content.issuedMs)
            .setExpiresMs(content.expiresMs);
    content.doors.forEach(door -> payload.addDoors(ProtoBytes.toByteString(door.bytes())));
    Bytes encoded = ProtoBytes.encode(payload.build());
    return decode(SignedEnvelope.seal(keys.identity(), DOMAIN, PAYLOAD_TYPE, encoded).encoded());
  }

  /** Decodes and verifies a signed envelope. */
  public static SignedCard decode(Bytes encoded) throws MalformedException {
    if (encoded.size() > MAX_BYTES) {
      throw new MalformedException("the card has more than " + MAX_BYTES + " bytes");
    }
    SignedEnvelope envelope = SignedEnvelope.open(encoded, DOMAIN);
    if (!envelope.payloadType().equals(PAYLOAD_TYPE)
        || envelope.signerKey().type() != KeyType.ED25519) {
      throw new MalformedException("the card has an unknown payload type or key type");
    }
    CardPayload payload =
        PersonaLimits.CARD_PAYLOAD.parse(envelope.payload(), CardPayload.parser());
    if (payload.getCardKey().size() != HpkeKeyPair.KEY_BYTES) {
      throw new MalformedException("the card has no X25519 key");
    }
    List<Multiaddr> doors = new ArrayList<>();
    for (var door : payload.getDoorsList()) {
      doors.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(door)));
    }
    var content =
        new Content(
            payload.getName(),
            List.copyOf(payload.getPurposesList()),
            List.copyOf(payload.getChannelsList()),
            List.copyOf(doors),
            payload.getIssuedMs(),
            payload.getExpiresMs());
    content.check();
    return new SignedCard(
        envelope.signerKey(),
        ProtoBytes.fromByteString(payload.getCardKey()),
        content,
        envelope.encoded());
  }

  /** Decodes and verifies the result of {@link #text}. */
  public static SignedCard parse(String text) throws MalformedException {
    if (!text.startsWith(TEXT_PREFIX)) {
      throw new MalformedException("a card starts with " + TEXT_PREFIX);
    }
    if (!text.startsWith(TEXT_VERSION, TEXT_PREFIX.length())) {
      throw new MalformedException("the card has a format that needs a newer release of Kaiku");
    }
    return decode(
        Multibase.BASE64_URL.decodeDigits(
            text.substring(TEXT_PREFIX.length() + TEXT_VERSION.length())));
  }

  /** Returns the card as one word of ASCII. */
  public String text() {
    return TEXT_PREFIX + TEXT_VERSION + Multibase.BASE64_URL.digits(encoded);
  }

  /** Returns the ID of the persona. */
  public PeerId id() {
    return PeerId.of(persona);
  }
}
