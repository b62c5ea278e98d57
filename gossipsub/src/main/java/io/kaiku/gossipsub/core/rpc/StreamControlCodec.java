package io.kaiku.gossipsub.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamControl.Digests;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.Mismatch;
import io.kaiku.gossipsub.core.rpc.StreamControl.PlainSubscriber;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.gossipsub.core.rpc.StreamControl.SlotDigest;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import io.kaiku.kernel.proto.ProtoLimits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes {@link StreamControl} messages. All kinds share one protobuf message, in
 * which the field {@code kind} selects the meaning of the others.
 */
final class StreamControlCodec {

  private static final int HEADS = 1;
  private static final int FETCH = 2;
  private static final int REPAIR = 3;
  private static final int PLAIN_SUBSCRIBER = 4;
  private static final int DIGESTS = 5;
  private static final int MISMATCH = 6;

  // The field numbers. A head uses PEER, EPOCH, HEAD and AGE.
  private static final int KIND = 1;
  private static final int TOPIC = 2;
  private static final int PEER = 3;
  private static final int EPOCH = 4;
  private static final int FROM = 5;
  private static final int TO = 6;
  private static final int SINCE = 7;
  private static final int MAX_BYTES = 8;
  private static final int HEAD = 9;
  private static final int AGE = 10;
  private static final int TTL = 11;
  private static final int FLAG = 12;
  private static final int HEAD_ENTRY = 13;
  private static final int BATCH = 14;
  private static final int SLOTS = 15;
  private static final int MORE = 16;

  private static final int MAX_PEER_BYTES = 64;
  private static final int SLOT_BYTES = 2 * Long.BYTES;

  private StreamControlCodec() {}

  static ProtoLimits limits(int maxBytes, int maxTopicBytes) {
    var head =
        ProtoLimits.message("Head")
            .bytes(PEER, MAX_PEER_BYTES)
            .bytes(EPOCH, StreamId.EPOCH_BYTES)
            .scalar(HEAD)
            .scalar(AGE)
            .build();
    var control =
        ProtoLimits.message("StreamControl")
            .maxBytes(maxBytes)
            .bytes(TOPIC, maxTopicBytes)
            .bytes(PEER, MAX_PEER_BYTES)
            .bytes(EPOCH, StreamId.EPOCH_BYTES)
            .repeated(HEAD_ENTRY, Heads.MAX_HEADS, head)
            .bytes(SLOTS, Digests.MAX_SLOTS * SLOT_BYTES)
            .repeatedBytes(BATCH, Repair.MAX_BATCHES, maxBytes);
    for (int field : List.of(KIND, FROM, TO, SINCE, MAX_BYTES, HEAD, AGE, TTL, FLAG, MORE)) {
      control = control.scalar(field);
    }
    return control.build();
  }

  static void write(FieldWriter writer, StreamControl control) {
    writer.text(TOPIC, control.topic());
    switch (control) {
      case Heads heads -> {
        writer.varint(KIND, HEADS);
        writer.flag(FLAG, heads.wantsReply());
        heads.heads().forEach(head -> writer.message(HEAD_ENTRY, body -> write(body, head)));
      }
      case Digests digests -> write(writer, DIGESTS, digests.slots(), digests.repeated());
      case Mismatch mismatch -> write(writer, MISMATCH, mismatch.slots(), mismatch.repeated());
      case Fetch fetch -> {
        writer.varint(KIND, FETCH);
        write(writer, fetch.stream());
        writer.varint(FROM, fetch.from());
        writer.varint(TO, fetch.to());
        writer.varint(SINCE, fetch.sinceMs());
        writer.varint(MAX_BYTES, fetch.maxBytes());
        writer.varint(MORE, fetch.responses());
      }
      case Repair repair -> {
        writer.varint(KIND, REPAIR);
        write(writer, repair.stream());
        writer.varint(FROM, repair.from());
        writer.varint(HEAD, repair.head());
        writer.flag(FLAG, repair.busy());
        writer.varint(MORE, repair.next());
        repair.batches().forEach(batch -> writer.bytes(BATCH, batch));
      }
      case PlainSubscriber notice -> {
        writer.varint(KIND, PLAIN_SUBSCRIBER);
        writer.bytes(PEER, notice.subscriber().bytes());
        writer.varint(TTL, notice.ttlMs());
        writer.varint(AGE, notice.ageMs());
      }
    }
  }

  private static void write(
      FieldWriter writer, int kind, List<SlotDigest> slots, boolean repeated) {
    var packed = ByteBuffer.allocate(slots.size() * SLOT_BYTES);
    slots.forEach(digest -> packed.putLong(digest.slot()).putLong(digest.sum()));
    writer.varint(KIND, kind);
    writer.flag(FLAG, repeated);
    writer.bytes(SLOTS, Bytes.wrap(packed.array()));
  }

  private static void write(FieldWriter writer, Head head) {
    write(writer, head.stream());
    writer.varint(HEAD, head.last());
    writer.varint(AGE, head.ageMs());
  }

  private static void write(FieldWriter writer, StreamId stream) {
    writer.bytes(PEER, stream.author().bytes());
    writer.bytes(EPOCH, stream.epoch());
  }

  /** Decodes a message that is within the {@link #limits}. Returns null for an unknown kind. */
  static @Nullable StreamControl read(Bytes body) throws IOException, MalformedException {
    var fields = new Fields(body);
    String topic = fields.bytes(TOPIC).strictUtf8();
    boolean flag = fields.numbers[FLAG] != 0;
    return switch (Math.clamp(fields.numbers[KIND], 0, Integer.MAX_VALUE)) {
      case HEADS -> {
        List<Head> heads = new ArrayList<>();
        for (Bytes entry : FieldReader.all(body, HEAD_ENTRY)) {
          var head = new Fields(entry);
          heads.add(new Head(head.stream(topic), head.number(HEAD), head.number(AGE)));
        }
        yield new Heads(topic, heads, flag);
      }
      case DIGESTS -> new Digests(topic, fields.slots(), flag);
      case MISMATCH -> new Mismatch(topic, fields.slots(), flag);
      case FETCH ->
          new Fetch(
              fields.stream(topic),
              fields.number(FROM),
              fields.number(TO),
              fields.number(SINCE),
              Math.clamp(fields.number(MAX_BYTES), 0, Integer.MAX_VALUE),
              Math.clamp(fields.number(MORE), 0, Fetch.MAX_RESPONSES));
      case REPAIR ->
          new Repair(
              fields.stream(topic),
              fields.number(FROM),
              fields.number(HEAD),
              flag,
              FieldReader.all(body, BATCH),
              fields.number(MORE));
      case PLAIN_SUBSCRIBER ->
          new PlainSubscriber(topic, fields.peer(), fields.number(TTL), fields.number(AGE));
      default -> null;
    };
  }

  /** The singular fields of one message, by number. */
  private static final class Fields {
    final @Nullable Bytes[] values = new @Nullable Bytes[MORE + 1];
    final long[] numbers = new long[MORE + 1];

    Fields(Bytes message) throws IOException {
      FieldReader.readAll(message, values, numbers);
    }

    Bytes bytes(int field) {
      return Objects.requireNonNullElse(values[field], Bytes.EMPTY);
    }

    /** Returns a number, limited to a range in which sums cannot overflow. */
    long number(int field) {
      return numbers[field] < 0
          ? 2 * Batch.MAX_NUMBER
          : Math.min(numbers[field], 2 * Batch.MAX_NUMBER);
    }

    List<SlotDigest> slots() throws MalformedException {
      Bytes packed = bytes(SLOTS);
      if (packed.size() % SLOT_BYTES != 0) {
        throw new MalformedException("the digest of a time slot must have 16 bytes");
      }
      List<SlotDigest> slots = new ArrayList<>();
      for (int at = 0; at < packed.size(); at += SLOT_BYTES) {
        slots.add(new SlotDigest(packed.beLong(at), packed.beLong(at + Long.BYTES)));
      }
      return slots;
    }

    PeerId peer() throws MalformedException {
      return PeerId.fromBytes(bytes(PEER).compact());
    }

    StreamId stream(String topic) throws MalformedException {
      if (bytes(EPOCH).size() != StreamId.EPOCH_BYTES) {
        throw new MalformedException("the epoch of a stream must have 16 bytes");
      }
      return new StreamId(topic, peer(), bytes(EPOCH).compact());
    }
  }
}
