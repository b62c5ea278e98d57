package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.List;

/**
 * The message of {@code /kaiku/peers/1.0.0}: the sender itself first, then peers that it is
 * connected to.
 */
public record PexMessage(List<PexEntry> entries) {
  /** Says that the other one was heard; nothing of it is on the wire. */
  public static final PexMessage HEARD = new PexMessage(List.of());

  /** Entries of one exchange. */
  public static final int MAX_ENTRIES = 32;

  /** Bytes of one exchange on the wire, without the length prefix. */
  public static final int MAX_BYTES = 64 * 1024;

  /** Bytes that an entry costs beside its two envelopes: three tags and lengths. */
  static final int ENTRY_OVERHEAD = 12;

  /** Bytes of envelopes that fit one exchange. */
  static final int MAX_ENTRY_BYTES = MAX_BYTES - MAX_ENTRIES * ENTRY_OVERHEAD;

  private static final ProtoLimits LIMITS =
      ProtoLimits.message("Exchange")
          .maxBytes(MAX_BYTES)
          .repeated(
              1,
              MAX_ENTRIES,
              ProtoLimits.message("Entry")
                  .maxBytes(MAX_BYTES)
                  .bytes(1, SignedEnvelope.MAX_SIZE)
                  .bytes(2, SignedEnvelope.MAX_SIZE)
                  .build())
          .build();

  public PexMessage {
    entries = List.copyOf(entries);
  }

  /** The message on the wire. */
  public Bytes encoded() {
    var message = io.kaiku.discovery.pex.proto.Exchange.newBuilder();
    for (var entry : entries) {
      message.addEntries(
          io.kaiku.discovery.pex.proto.Entry.newBuilder()
              .setRecord(ProtoBytes.toByteString(entry.record()))
              .setCard(ProtoBytes.toByteString(entry.card())));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message; nothing in it is verified yet. */
  public static PexMessage decode(Bytes bytes) throws MalformedException {
    var message = LIMITS.parse(bytes, io.kaiku.discovery.pex.proto.Exchange.parser());
    return new PexMessage(
        message.getEntriesList().stream()
            .map(
                entry ->
                    new PexEntry(
                        ProtoBytes.fromByteString(entry.getRecord()).compact(),
                        ProtoBytes.fromByteString(entry.getCard()).compact()))
            .toList());
  }
}
