package io.kaiku.discovery.pex.core;

import io.kaiku.discovery.pex.proto.Entry;
import io.kaiku.discovery.pex.proto.Exchange;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;

/**
 * The message of {@code /kaiku/peers/1.0.0}: the sender's own entry, followed by entries of peers
 * that it is connected to.
 *
 * @param wanted peers that the sender has failed to dial. The receiver soon announces those that it
 *     is connected to, which shows that they are running
 */
public record PexMessage(List<PexEntry> entries, List<PeerId> wanted) {
  /** The response to a message. On the wire it is only the end of the stream. */
  public static final PexMessage ACK = new PexMessage(List.of());

  /** The maximum number of entries in a message. */
  public static final int MAX_ENTRIES = 32;

  /** The maximum size of a message, without the length prefix. */
  public static final int MAX_BYTES = 64 * 1024;

  /** The maximum number of wanted peers. */
  static final int MAX_WANTED = 8;

  /** The maximum size of a PeerId. */
  static final int MAX_ID_BYTES = 64;

  /** The size of an entry's three protobuf tags and lengths. */
  static final int ENTRY_OVERHEAD = 12;

  /** The maximum total size of the envelopes in a message. */
  static final int MAX_ENTRY_BYTES =
      MAX_BYTES - MAX_ENTRIES * ENTRY_OVERHEAD - MAX_WANTED * (MAX_ID_BYTES + 2);

  public PexMessage {
    entries = List.copyOf(entries);
    wanted = List.copyOf(wanted);
  }

  /** Creates a message that asks for no peer. */
  public PexMessage(List<PexEntry> entries) {
    this(entries, List.of());
  }

  /** Encodes the message. */
  public Bytes encoded() {
    var message = Exchange.newBuilder();
    for (var entry : entries) {
      message.addEntries(
          Entry.newBuilder()
              .setRecord(ProtoBytes.toByteString(entry.record()))
              .setCard(ProtoBytes.toByteString(entry.metadata())));
    }
    wanted.forEach(peer -> message.addWanted(ProtoBytes.toByteString(peer.bytes())));
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message without verifying its signatures. */
  public static PexMessage decode(Bytes bytes) throws MalformedException {
    var message = PexLimits.EXCHANGE.parse(bytes, Exchange.parser());
    var wanted = new ArrayList<PeerId>();
    for (var id : message.getWantedList()) {
      wanted.add(PeerId.fromBytes(ProtoBytes.fromByteString(id).compact()));
    }
    return new PexMessage(
        message.getEntriesList().stream()
            .map(
                entry ->
                    new PexEntry(
                        ProtoBytes.fromByteString(entry.getRecord()).compact(),
                        ProtoBytes.fromByteString(entry.getCard()).compact()))
            .toList(),
        wanted);
  }
}
