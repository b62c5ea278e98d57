package io.kaiku.kademlia.core;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Comparator;
import java.util.List;

/**
 * Validates IPNS records, which are stored under {@code /ipns/} and the binary PeerId of their
 * signer (https://specs.ipfs.tech/ipns/ipns-record/, "Record Verification"). The highest sequence
 * number wins, then the latest expiry, then the greatest bytes, as in the reference implementation.
 */
final class IpnsValidator implements Validator {
  /** The size that the specification requires every implementation to accept. */
  static final int MAX_BYTES = 10 << 10;

  private static final Bytes SIGNATURE_PREFIX = Bytes.utf8("ipns-signature:");

  /** The only validity type: the record has an expiry date. */
  private static final long END_OF_LIFE = 0;

  // The fields of IpnsEntry. Fields 1 to 6 are unsigned copies for legacy (V1) readers.
  private static final int VALUE = 1;
  private static final int SIGNATURE_V1 = 2;
  private static final int VALIDITY_TYPE = 3;
  private static final int VALIDITY = 4;
  private static final int SEQUENCE = 5;
  private static final int TTL = 6;
  private static final int PUBLIC_KEY = 7;
  private static final int SIGNATURE_V2 = 8;
  private static final int DATA = 9;

  private static final ProtoLimits LIMITS =
      ProtoLimits.message("IPNS record")
          .maxBytes(MAX_BYTES)
          .unknown(16, MAX_BYTES)
          .bytes(VALUE, MAX_BYTES)
          .bytes(SIGNATURE_V1, MAX_BYTES)
          .scalar(VALIDITY_TYPE)
          .bytes(VALIDITY, MAX_BYTES)
          .scalar(SEQUENCE)
          .scalar(TTL)
          .bytes(PUBLIC_KEY, MAX_BYTES)
          .bytes(SIGNATURE_V2, MAX_BYTES)
          .bytes(DATA, MAX_BYTES)
          .build();

  private record Version(long sequence, Instant expiry, Bytes encoded) {}

  private static final Comparator<Version> ORDER =
      Comparator.comparing(Version::sequence, Long::compareUnsigned)
          .thenComparing(Version::expiry)
          .thenComparing(Version::encoded);

  @Override
  public void check(Bytes key, Bytes value) throws MalformedException {
    PeerId name = PeerId.fromBytes(key.slice("/ipns/".length()));
    UnknownFieldSet entry = parse(value);
    Bytes signature = bytes(entry, SIGNATURE_V2);
    Bytes data = bytes(entry, DATA);
    if (signature.isEmpty() || data.isEmpty()) {
      throw new MalformedException("the IPNS record has no V2 signature or no data");
    }
    if (!signerOf(entry, name).verify(SIGNATURE_PREFIX.concat(data), signature)) {
      throw new MalformedException("the IPNS record is not signed by " + name);
    }
    var signed = new DagCbor(data);
    boolean copiesMatch =
        signed.bytes("Value").equals(bytes(entry, VALUE))
            && signed.bytes("Validity").equals(bytes(entry, VALIDITY))
            && signed.unsigned("ValidityType") == number(entry, VALIDITY_TYPE)
            && signed.unsigned("Sequence") == number(entry, SEQUENCE)
            && signed.unsigned("TTL") == number(entry, TTL);
    boolean isLegacy = !bytes(entry, SIGNATURE_V1).isEmpty() || !bytes(entry, VALUE).isEmpty();
    if (isLegacy && !copiesMatch) {
      throw new MalformedException("the V1 fields of the IPNS record differ from its signed data");
    }
    var unused = versionOf(signed, value); // checks the validity
  }

  @Override
  public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
    return ORDER.compare(versionOfValid(candidate), versionOfValid(known)) > 0;
  }

  @Override
  public Instant expiry(Bytes key, Bytes value) {
    return versionOfValid(value).expiry;
  }

  /**
   * Returns the public key that must have signed an IPNS record: the key in the record's public key
   * field or, if that field is absent, the key that is inlined in the IPNS name.
   */
  private static PublicKey signerOf(UnknownFieldSet entry, PeerId name) throws MalformedException {
    Bytes embedded = bytes(entry, PUBLIC_KEY);
    if (embedded.isEmpty()) {
      return name.publicKey()
          .orElseThrow(
              () -> new MalformedException("the IPNS record lacks the public key of " + name));
    }
    PublicKey key = PublicKey.decode(embedded);
    if (!name.matches(key)) {
      throw new MalformedException("the public key in the IPNS record is not that of " + name);
    }
    return key;
  }

  private static Version versionOfValid(Bytes value) {
    try {
      return versionOf(new DagCbor(bytes(parse(value), DATA)), value);
    } catch (MalformedException e) {
      throw new IllegalArgumentException("the IPNS record has not passed validation", e);
    }
  }

  private static Version versionOf(DagCbor signed, Bytes encoded) throws MalformedException {
    if (signed.unsigned("ValidityType") != END_OF_LIFE) {
      throw new MalformedException("the IPNS record has an unknown validity type");
    }
    try {
      Instant expiry = OffsetDateTime.parse(signed.bytes("Validity").utf8()).toInstant();
      return new Version(signed.unsigned("Sequence"), expiry, encoded);
    } catch (DateTimeException e) {
      throw new MalformedException("the validity of the IPNS record is not an RFC 3339 time", e);
    }
  }

  private static UnknownFieldSet parse(Bytes value) throws MalformedException {
    LIMITS.check(value);
    try {
      return UnknownFieldSet.parseFrom(ProtoBytes.toByteString(value));
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedException("not an IPNS record: " + e.getMessage(), e);
    }
  }

  private static Bytes bytes(UnknownFieldSet entry, int field) {
    List<ByteString> values = entry.getField(field).getLengthDelimitedList();
    return values.isEmpty() ? Bytes.EMPTY : ProtoBytes.fromByteString(values.getFirst());
  }

  private static long number(UnknownFieldSet entry, int field) {
    List<Long> values = entry.getField(field).getVarintList();
    return values.isEmpty() ? 0 : values.getFirst();
  }
}
