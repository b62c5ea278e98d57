package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import java.io.IOException;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Converts between the signed message of a device and the event in which an uplink server carries
 * it. Only an event has a position, so only an event can be stored or reach a queue group. Its
 * headers keep the device's signature, from which every reader can tell the real author.
 *
 * <p>A device's key, subject and headers are one more field of its message, which the ordinary
 * signature covers.
 */
public final class DeviceEvents {
  /** The PeerId of the device. It is only a claim until {@link #authorOf} has confirmed it. */
  public static final String DEVICE_HEADER = "kaiku-device";

  /** The number of its latest events that the device may send again, however late. */
  public static final String OUTBOX_HEADER = "kaiku-device-outbox";

  /** The ID by which an ordered topic recognizes a duplicate. */
  public static final String ID_HEADER = "kaiku-event-id";

  /** Marks an event that was published again from its dead letter. */
  public static final String REPUBLISHED_HEADER = "kaiku-republished";

  /** The most headers of a device, which leaves room for those of the uplink server. */
  public static final int MAX_HEADERS = EventAttributes.MAX_HEADERS - 8;

  /** The most bytes of a device's attributes, which leaves room for an RSA key and signature. */
  public static final int MAX_ATTRIBUTE_BYTES = EventAttributes.MAX_BYTES - (4 << 10);

  private static final String PROOF_HEADER = "kaiku-device-proof";
  private static final int ATTRIBUTES_FIELD = 7_035_247;

  // The fields of a proof.
  private static final int SEQNO = 1;
  private static final int SIGNATURE = 2;
  private static final int KEY = 3;
  private static final int HAS_OWN_ID = 4;

  /** Smaller attributes cannot hold a PeerId and a signature. */
  private static final int MIN_PROOF_BYTES = 150;

  /** The headers that others add, and that the device's signature does not cover. */
  private static final List<String> ADDED =
      List.of(
          DEVICE_HEADER,
          OUTBOX_HEADER,
          PROOF_HEADER,
          REPUBLISHED_HEADER,
          Authorizer.ACTING_FOR_HEADER);

  private DeviceEvents() {}

  /** Returns why a device may not send some encoded attributes, or null if it may. */
  public static @Nullable String refusalOf(Bytes attributes) {
    Map<String, String> headers = EventAttributes.decode(attributes).headers();
    if (headers.size() > MAX_HEADERS || attributes.size() > MAX_ATTRIBUTE_BYTES) {
      return "an event of a device may have "
          + MAX_HEADERS
          + " headers, and "
          + MAX_ATTRIBUTE_BYTES
          + " bytes of key, subject and headers: put the others into the payload";
    }
    return headers.keySet().stream()
        .filter(ADDED::contains)
        .findFirst()
        .map(name -> "the header " + name + " is reserved for uplink servers: remove it")
        .orElse(null);
  }

  /** Returns whether a message that this peer has created has a key, a subject or headers. */
  public static boolean hasAttributes(GossipMessage own) {
    return !own.unknown().isEmpty();
  }

  /** Returns the attributes of a device's message, which are empty if it has none. */
  public static Bytes attributesOf(GossipMessage message) throws MalformedException {
    Bytes attributes;
    try {
      attributes = FieldReader.bytes(message.unknown(), ATTRIBUTES_FIELD);
    } catch (IOException e) {
      throw FieldReader.malformed(e);
    }
    EventAttributes.check(attributes);
    if (!attributes.isEmpty()
        && !fieldOf(EventAttributes.decode(attributes)).equals(message.unknown())) {
      throw new MalformedException("its key, subject and headers are not in the canonical form");
    }
    return attributes;
  }

  /**
   * Returns the event that carries an authentic message.
   *
   * @param id identifies the event if the device has given it no ID header; if it is empty too, the
   *     signature does, which others cannot predict
   * @param outbox the value of {@link #OUTBOX_HEADER}, or 0 for none
   * @param service the device's service name, or null
   */
  public static Batch.Entry carry(
      GossipMessage message, PeerId device, Bytes id, int outbox, @Nullable String service)
      throws MalformedException {
    EventAttributes own = EventAttributes.decode(attributesOf(message));
    Bytes signature = Objects.requireNonNull(message.signature());
    Bytes proof =
        FieldWriter.write(
            writer -> {
              writer.bytes(SEQNO, message.seqno());
              writer.bytes(SIGNATURE, signature);
              writer.bytes(KEY, device.publicKey().isPresent() ? null : message.key());
              writer.flag(HAS_OWN_ID, own.headers().containsKey(ID_HEADER));
            });
    Map<String, String> headers = new LinkedHashMap<>(own.headers());
    headers.putIfAbsent(
        ID_HEADER,
        base64(Sha256.of(device.bytes().concat(id.isEmpty() ? signature : id)).slice(0, 15)));
    headers.put(DEVICE_HEADER, device.toString());
    headers.put(PROOF_HEADER, base64(proof));
    if (outbox > 0) {
      headers.put(OUTBOX_HEADER, Integer.toString(outbox));
    }
    if (service != null) {
      headers.put(Authorizer.ACTING_FOR_HEADER, service);
    }
    Bytes attributes = new EventAttributes(own.key(), own.subject(), headers).encode();
    EventAttributes.check(attributes);
    if (!device.equals(authorOf(message.topic(), attributes, message.data()))) {
      // The event would otherwise pass for one of the uplink server.
      throw new MalformedException(
          "its message has unknown fields or lacks one, so readers could not verify its signature");
    }
    return new Batch.Entry(attributes, message.data());
  }

  /**
   * Returns whether some encoded attributes are large enough to name a device. It does not decode
   * them.
   */
  public static boolean mayBeCarried(Bytes attributes) {
    return attributes.size() >= MIN_PROOF_BYTES;
  }

  /**
   * Returns whether a device has signed an event, and is not on a list. It verifies no signature of
   * a listed one.
   */
  public static boolean isOfUnlisted(String topic, Batch.Entry event, Collection<PeerId> listed) {
    if (!mayBeCarried(event.attributes())) {
      return false;
    }
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    String claimed = attributes.headers().get(DEVICE_HEADER);
    try {
      return claimed != null
          && !listed.contains(PeerId.parse(claimed))
          && authorOf(topic, attributes, event.payload()) != null;
    } catch (MalformedException e) {
      return false;
    }
  }

  /** Returns the device that has signed an event, or null. */
  public static @Nullable PeerId authorOf(String topic, Bytes attributes, Bytes payload) {
    return mayBeCarried(attributes)
        ? authorOf(topic, EventAttributes.decode(attributes), payload)
        : null;
  }

  /**
   * Returns the device that has signed an event. It is null if the event names none, or if its
   * headers were copied from another event.
   */
  public static @Nullable PeerId authorOf(String topic, EventAttributes attributes, Bytes payload) {
    String claimed = attributes.headers().get(DEVICE_HEADER);
    String encodedProof = claimed == null ? null : attributes.headers().get(PROOF_HEADER);
    if (claimed == null || encodedProof == null) {
      return null;
    }
    try {
      PeerId device = PeerId.parse(claimed);
      Bytes proof = Bytes.wrap(Base64.getUrlDecoder().decode(encodedProof));
      Map<String, String> own = new LinkedHashMap<>(attributes.headers());
      own.keySet().removeAll(ADDED);
      if (FieldReader.varint(proof, HAS_OWN_ID) == 0) {
        own.remove(ID_HEADER);
      }
      GossipMessage message =
          GossipMessage.authored(device.bytes(), FieldReader.bytes(proof, SEQNO), topic, payload)
              .withUnknown(
                  fieldOf(new EventAttributes(attributes.key(), attributes.subject(), own)))
              .signed(FieldReader.bytes(proof, SIGNATURE), FieldReader.bytes(proof, KEY));
      return new MessageVerifier().verify(message) ? device : null;
    } catch (MalformedException | IOException | IllegalArgumentException e) {
      return null;
    }
  }

  /**
   * Returns the field of a message for some attributes, with the headers sorted by name. It is
   * empty for none.
   */
  static Bytes fieldOf(EventAttributes attributes) {
    Bytes canonical =
        new EventAttributes(
                attributes.key(), attributes.subject(), new TreeMap<>(attributes.headers()))
            .encode();
    return canonical.isEmpty()
        ? Bytes.EMPTY
        : FieldWriter.write(writer -> writer.bytes(ATTRIBUTES_FIELD, canonical));
  }

  private static String base64(Bytes bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.toArray());
  }
}
