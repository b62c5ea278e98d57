package io.kaiku.identify.core;

import com.google.protobuf.ByteString;
import io.kaiku.identify.proto.Identify;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the local identify message below {@link #MAX_SENT_BYTES}, a size that every
 * implementation accepts. If it does not fit, entries are omitted in this order: trailing addresses
 * (the signed record repeats them), the signed record, trailing protocols.
 */
public final class IdentifyWriter {
  /** The size limit: rust-libp2p reads a single message of at most this size. */
  static final int MAX_SENT_BYTES = 4096;

  /** An encoded message and the number of entries that did not fit. */
  public record Encoded(Bytes bytes, int omitted) {}

  private IdentifyWriter() {}

  public static Encoded write(IdentifyMessage message) {
    var builder = Identify.newBuilder();
    setSingularFields(message, builder);
    var protocols = message.protocols().stream().map(ByteString::copyFromUtf8).toList();
    builder.addAllProtocols(prefixThatFits(protocols, IdentifyReader.MAX_PROTOCOLS, builder));
    int omitted = protocols.size() - builder.getProtocolsCount();
    var record = message.signedPeerRecord();
    if (record != null) {
      builder.setSignedPeerRecord(ProtoBytes.toByteString(record));
      if (remainingBytes(builder) < 0) {
        builder.clearSignedPeerRecord();
        omitted++;
      }
    }
    var addresses =
        message.listenAddresses().stream()
            .map(address -> ProtoBytes.toByteString(address.bytes()))
            .toList();
    builder.addAllListenAddrs(prefixThatFits(addresses, IdentifyReader.MAX_ADDRESSES, builder));
    omitted += addresses.size() - builder.getListenAddrsCount();
    return new Encoded(ProtoBytes.encode(builder.build()), omitted);
  }

  private static void setSingularFields(IdentifyMessage message, Identify.Builder builder) {
    if (message.publicKey() != null) {
      builder.setPublicKey(ProtoBytes.toByteString(message.publicKey()));
    }
    if (message.observedAddress() != null) {
      builder.setObservedAddr(ProtoBytes.toByteString(message.observedAddress().bytes()));
    }
    builder.setProtocolVersion(text(message.protocolVersion()));
    builder.setAgentVersion(text(message.agentVersion()));
  }

  /** Returns the longest prefix of at most {@code maxCount} values that fits the message. */
  private static List<ByteString> prefixThatFits(
      List<ByteString> values, int maxCount, Identify.Builder builder) {
    int remaining = remainingBytes(builder);
    int count = 0;
    while (count < Math.min(maxCount, values.size()) && remaining >= fieldSize(values.get(count))) {
      remaining -= fieldSize(values.get(count));
      count++;
    }
    return values.subList(0, count);
  }

  private static int remainingBytes(Identify.Builder builder) {
    return MAX_SENT_BYTES - 1 - builder.build().getSerializedSize();
  }

  /**
   * Returns the encoded size: a one-byte tag and a length of at most two bytes, since larger values
   * never fit.
   */
  private static int fieldSize(ByteString value) {
    return 1 + (value.size() < 128 ? 1 : 2) + value.size();
  }

  private static ByteString text(@Nullable String text) {
    return text == null ? ByteString.EMPTY : ByteString.copyFromUtf8(text);
  }
}
