package io.kaiku.persona.core;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.persona.proto.Body;
import java.util.Optional;

/**
 * The content of a sealed message. Each kind uses only some of the fields.
 *
 * @param persona the caller, in a REQUEST
 * @param service the service, in a REQUEST
 * @param oneTimeKey the X25519 key to which later messages for the sender are sealed, in a REQUEST
 *     and an ANSWER
 * @param disclosure how to reach the sender, in an ANSWER and a CONFIRM
 */
record CallMessage(
    Kind kind,
    Optional<PublicKey> persona,
    String service,
    Bytes oneTimeKey,
    Optional<Disclosure> disclosure) {
  /** The maximum size of a body, which leaves room for the signatures in a sealed message. */
  static final int MAX_BYTES = 800;

  static final int KEY_BYTES = 32;
  static final int MAX_CONNECT_BYTES = 512;
  static final int MAX_ADDRESSES = 16;

  enum Kind {
    REQUEST(1),
    ANSWER(2),
    CONFIRM(3),
    SYNC(4);

    private final int code;

    Kind(int code) {
      this.code = code;
    }
  }

  static CallMessage request(PublicKey caller, String service, Bytes oneTimeKey) {
    return new CallMessage(
        Kind.REQUEST, Optional.of(caller), service, oneTimeKey, Optional.empty());
  }

  static CallMessage answer(Bytes oneTimeKey, Disclosure disclosure) {
    return new CallMessage(Kind.ANSWER, Optional.empty(), "", oneTimeKey, Optional.of(disclosure));
  }

  static CallMessage confirm(Disclosure disclosure) {
    return new CallMessage(
        Kind.CONFIRM, Optional.empty(), "", Bytes.EMPTY, Optional.of(disclosure));
  }

  static CallMessage sync() {
    return new CallMessage(Kind.SYNC, Optional.empty(), "", Bytes.EMPTY, Optional.empty());
  }

  /** Encodes the message, without a CONNECT or addresses that do not fit. */
  Bytes encode() {
    Body.Builder body =
        Body.newBuilder()
            .setKind(kind.code)
            .setService(service)
            .setOneTimeKey(ProtoBytes.toByteString(oneTimeKey));
    persona.ifPresent(key -> body.setPersona(ProtoBytes.toByteString(key.data())));
    disclosure.ifPresent(present -> add(present, body));
    return ProtoBytes.encode(body.build());
  }

  private static void add(Disclosure disclosure, Body.Builder body) {
    body.setTransport(ProtoBytes.toByteString(disclosure.transport().data()));
    if (disclosure.connect().size() <= MAX_CONNECT_BYTES) {
      body.setConnect(ProtoBytes.toByteString(disclosure.connect()));
    }
    for (Multiaddr address : disclosure.addresses()) {
      int size = 1 + Varint.delimited(address.bytes()).size();
      if (body.getAddressesCount() < MAX_ADDRESSES
          && body.build().getSerializedSize() + size <= MAX_BYTES) {
        body.addAddresses(ProtoBytes.toByteString(address.bytes()));
      }
    }
  }

  /** Decodes a message, which must be of the expected kind and have the fields of that kind. */
  static CallMessage decode(Kind expected, Bytes encoded) throws MalformedException {
    Body body = PersonaLimits.BODY.parse(encoded, Body.parser());
    if (body.getKind() != expected.code) {
      throw new MalformedException(
          "expected " + expected + ", not a message of kind " + body.getKind());
    }
    return switch (expected) {
      case REQUEST ->
          request(
              ed25519(body.getPersona()),
              Labels.check("the service", body.getService()),
              oneTimeKeyOf(body));
      case ANSWER -> answer(oneTimeKeyOf(body), disclosureOf(body));
      case CONFIRM -> confirm(disclosureOf(body));
      case SYNC -> sync();
    };
  }

  private static Bytes oneTimeKeyOf(Body body) throws MalformedException {
    if (body.getOneTimeKey().size() != KEY_BYTES) {
      throw new MalformedException("the message has no one-time key");
    }
    return ProtoBytes.fromByteString(body.getOneTimeKey());
  }

  private static Disclosure disclosureOf(Body body) throws MalformedException {
    return new Disclosure(
        ed25519(body.getTransport()),
        ProtoBytes.fromByteString(body.getConnect()),
        body.getAddressesList().stream()
            .flatMap(address -> knownAddress(address).stream())
            .toList());
  }

  /** Skips an address that cannot be decoded, which may be of a transport of a later release. */
  private static Optional<Multiaddr> knownAddress(ByteString encoded) {
    try {
      return Optional.of(Multiaddr.fromBytes(ProtoBytes.fromByteString(encoded)))
          .filter(address -> !address.isEmpty());
    } catch (MalformedException unknown) {
      return Optional.empty();
    }
  }

  private static PublicKey ed25519(ByteString key) throws MalformedException {
    return PublicKey.of(KeyType.ED25519, ProtoBytes.fromByteString(key));
  }
}
