package io.kaiku.identify.core;

import com.google.protobuf.ByteString;
import io.kaiku.identify.proto.Identify;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.text.Printable;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decodes and merges the messages of one identify or push stream, as go-libp2p and js-libp2p do:
 * repeated fields are concatenated, and the last value of a singular field wins. A malformed or
 * excess address or protocol is dropped without rejecting the rest.
 *
 * <p>The spec sets no limits. go-libp2p reads 10 messages of 8 KiB and keeps 1,024 protocols.
 */
public final class IdentifyReader {
  /** The maximum number of messages on one stream. */
  public static final int MAX_MESSAGES = 10;

  /** The maximum size of one message. */
  public static final int MAX_MESSAGE_BYTES = 8 * 1024;

  /** The maximum total size of the messages on one stream. */
  public static final int MAX_TOTAL_BYTES = 64 * 1024;

  /** The maximum number of addresses kept per peer. */
  public static final int MAX_ADDRESSES = 100;

  /** The maximum number of protocols kept per peer. */
  public static final int MAX_PROTOCOLS = 1024;

  /** The maximum size of a protocol ID. Longer ones are dropped. */
  private static final int MAX_PROTOCOL_BYTES = 256;

  /** The maximum length of the agent and protocol versions. Longer ones are truncated. */
  private static final int MAX_VERSION_CODE_POINTS = 128;

  private final Set<Multiaddr> addresses = new LinkedHashSet<>();
  private final Set<String> protocols = new LinkedHashSet<>();
  private IdentifyMessage singularFields = IdentifyMessage.EMPTY;
  private int dropped;

  /**
   * Decodes one message, without its length prefix, and merges it into the result.
   *
   * @throws MalformedException if it is too long or not valid protobuf; the caller must then
   *     discard the whole stream
   */
  public void add(Bytes encoded) throws MalformedException {
    Identify message = IdentifyLimits.IDENTIFY.parse(encoded, Identify.parser());
    message.getListenAddrsList().forEach(this::addAddress);
    message.getProtocolsList().forEach(this::addProtocol);
    singularFields =
        singularFields.merge(
            new IdentifyMessage(
                message.hasPublicKey() ? ProtoBytes.fromByteString(message.getPublicKey()) : null,
                List.of(),
                List.of(),
                message.hasObservedAddr() ? address(message.getObservedAddr()) : null,
                message.hasProtocolVersion() ? sanitize(message.getProtocolVersion()) : null,
                message.hasAgentVersion() ? sanitize(message.getAgentVersion()) : null,
                message.hasSignedPeerRecord()
                    ? ProtoBytes.fromByteString(message.getSignedPeerRecord())
                    : null));
  }

  /** Returns the merge of all messages added so far. */
  public IdentifyMessage result() {
    return singularFields.merge(
        new IdentifyMessage(
            null, List.copyOf(addresses), List.copyOf(protocols), null, null, null, null));
  }

  /** Returns the number of malformed or excess entries that were dropped. */
  public int dropped() {
    return dropped;
  }

  /**
   * Validates a configured agent or protocol version.
   *
   * @param setting the setting's key, for the error message
   * @throws IllegalArgumentException if remote peers would truncate or sanitize the text
   */
  public static void requireVersion(String setting, String text) {
    if (text.codePointCount(0, text.length()) > MAX_VERSION_CODE_POINTS
        || !text.codePoints().allMatch(IdentifyReader::isPrintable)) {
      throw new IllegalArgumentException(
          setting
              + " must have at most "
              + MAX_VERSION_CODE_POINTS
              + " characters and no control characters");
    }
  }

  private void addAddress(ByteString encoded) {
    var address = addresses.size() < MAX_ADDRESSES ? address(encoded) : null;
    if (address == null) {
      dropped++;
    } else {
      addresses.add(address);
    }
  }

  /**
   * Adds a protocol ID. It is interned because most peers share the same few IDs, which are
   * retained for as long as the peer is known.
   */
  private void addProtocol(ByteString encoded) {
    boolean kept =
        protocols.size() < MAX_PROTOCOLS
            && !encoded.isEmpty()
            && encoded.size() <= MAX_PROTOCOL_BYTES
            && encoded.isValidUtf8()
            && encoded.toStringUtf8().codePoints().allMatch(IdentifyReader::isPrintable);
    if (kept) {
      protocols.add(encoded.toStringUtf8().intern());
    } else {
      dropped++;
    }
  }

  private static @Nullable Multiaddr address(ByteString encoded) {
    if (encoded.isEmpty()) {
      return null;
    }
    try {
      return Multiaddr.fromBytes(ProtoBytes.fromByteString(encoded));
    } catch (MalformedException e) {
      return null;
    }
  }

  /**
   * Makes a version string safe to display (libp2p specs, pull request 491): truncates it and
   * replaces control, format, surrogate and unassigned characters with U+FFFD.
   */
  private static String sanitize(ByteString encoded) {
    var printable = new StringBuilder();
    encoded
        .toStringUtf8()
        .codePoints()
        .limit(MAX_VERSION_CODE_POINTS)
        .map(c -> isPrintable(c) ? c : 0xFFFD)
        .forEach(printable::appendCodePoint);
    return printable.toString();
  }

  private static boolean isPrintable(int codePoint) {
    return !Printable.isControl(codePoint)
        && Character.isDefined(codePoint)
        && Character.getType(codePoint) != Character.PRIVATE_USE;
  }
}
