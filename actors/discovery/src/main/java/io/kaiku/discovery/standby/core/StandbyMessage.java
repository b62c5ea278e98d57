package io.kaiku.discovery.standby.core;

import io.kaiku.discovery.standby.proto.Gossip;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.List;

/** A message of {@code /kaiku/standby/1.0.0}: a request with adverts, or its response. */
public record StandbyMessage(List<Item> items, boolean isBusy) {
  /** The response to a request that was handled. On the wire it is only the end of the stream. */
  public static final StandbyMessage ACK = new StandbyMessage(List.of(), false);

  /** The response to a request that exceeded the receiver's rate limit and must be repeated. */
  static final StandbyMessage BUSY = new StandbyMessage(List.of(), true);

  static final int MAX_ITEMS = 8;
  static final int MAX_ITEM_BYTES = SignedEnvelope.MAX_SIZE + 16;

  /** The maximum size of a message, without the length prefix. */
  public static final int MAX_BYTES = MAX_ITEMS * (MAX_ITEM_BYTES + 4);

  /**
   * The unverified envelope of an {@link Advert}.
   *
   * @param ageMs the time since it was issued, which spares peers from comparing their clocks
   */
  public record Item(Bytes envelope, long ageMs) {}

  public StandbyMessage {
    items = List.copyOf(items);
  }

  /** Encodes the message. */
  public Bytes encoded() {
    var message = Gossip.newBuilder().setBusy(isBusy);
    for (Item item : items) {
      message.addEntries(
          Gossip.Entry.newBuilder()
              .setEnvelope(ProtoBytes.toByteString(item.envelope))
              .setAgeMs((int) Math.clamp(item.ageMs, 0, 0xFFFF_FFFFL)));
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message without verifying its signatures. */
  public static StandbyMessage decode(Bytes bytes) throws MalformedException {
    var message = StandbyLimits.GOSSIP.parse(bytes, Gossip.parser());
    return new StandbyMessage(
        message.getEntriesList().stream()
            .map(
                entry ->
                    new Item(
                        ProtoBytes.fromByteString(entry.getEnvelope()).compact(),
                        Integer.toUnsignedLong(entry.getAgeMs())))
            .toList(),
        message.getBusy());
  }
}
