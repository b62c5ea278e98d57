package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive events of one event stream, decoded from the payload of a {@linkplain
 * GossipMessage#isBatch batch message}. Immutable.
 *
 * <p>The payload is a protobuf message with the fields of {@link Header} and one field for all
 * events. That field holds the attributes and the payload of each event, each with a varint length.
 */
public final class Batch {

  /** The most events in a batch. */
  public static final int MAX_EVENTS = 4_096;

  /**
   * The most bytes of events in a batch, unless it has only one event. A batch cannot be split, so
   * it must fit into one circuit of a relay with the usual limit of 128 KiB, after the handshake
   * and the messages of other protocols.
   */
  public static final int MAX_BYTES = 100 << 10;

  /** The most that the header and the lengths of a single event add to that event's size. */
  public static final int OVERHEAD_BYTES = 256;

  /** The most that the author, the topic, the key and the signature add to a batch. */
  private static final int MAX_ENVELOPE_BYTES = 8 << 10;

  /** The upper limit of event numbers and timestamps, which keeps their sums from overflowing. */
  public static final long MAX_NUMBER = 1L << 48;

  private static final int EPOCH = 1;
  private static final int FIRST = 2;
  private static final int TIME = 3;
  private static final int SINCE_PREVIOUS = 4;
  private static final int SINCE_START = 5;
  private static final int PREVIOUS_LINK = 6;
  private static final int EVENTS = 7;
  private static final int SERVICE = 8;

  private final GossipMessage message;
  private final StreamId stream;
  private final Header header;
  private final long seqno;
  private final Bytes events;
  private final Bytes service;

  /** The start of each event in {@link #events}, followed by the end of the last. */
  private final int[] offsets;

  private final int largestEventBytes;
  private final int totalEventBytes;
  private final boolean hasAttributes;

  /**
   * The position of a batch in its stream. Times are milliseconds of the publisher's clock, which
   * never goes back. Receivers use only their differences.
   *
   * @param first the number of the first event; a stream starts at 1
   * @param timeMs when this batch was sealed
   * @param previousTimeMs when the previous batch was sealed; {@code timeMs} if there is none
   * @param startTimeMs when the first batch of the stream was sealed
   * @param previousLink the {@link GossipMessage#link} of the previous batch; empty if there is
   *     none or the topic is not signed
   */
  public record Header(
      Bytes epoch,
      long first,
      long timeMs,
      long previousTimeMs,
      long startTimeMs,
      Bytes previousLink) {}

  /**
   * An event that is about to be published.
   *
   * @param attributes the encoded {@link EventAttributes}
   */
  public record Entry(Bytes attributes, Bytes payload) {

    /** Returns the size that counts against the topic's limit. */
    public int size() {
      return attributes.size() + payload.size();
    }

    /** Returns the size within a batch. */
    public int encodedSize() {
      return Varint.size(attributes.size()) + Varint.size(payload.size()) + size();
    }
  }

  private Batch(
      GossipMessage message,
      StreamId stream,
      Header header,
      long seqno,
      Bytes events,
      Bytes service)
      throws MalformedException {
    this.service = service;
    this.message = message;
    this.stream = stream;
    this.header = header;
    this.seqno = seqno;
    this.events = events;
    int[] starts = new int[2];
    int count = 0;
    int largest = 0;
    int total = 0;
    Bytes checked = Bytes.EMPTY;
    for (int at = 0; at < events.size(); at = starts[++count]) {
      if (count == MAX_EVENTS) {
        throw new MalformedException("a batch has more than " + MAX_EVENTS + " events");
      }
      if (count + 1 == starts.length) {
        starts = Arrays.copyOf(starts, 8 * starts.length);
      }
      int attributesBytes = lengthAt(at);
      int payloadAt = at + Varint.size(attributesBytes) + attributesBytes;
      if (attributesBytes > 0) {
        Bytes attributes = events.slice(payloadAt - attributesBytes, payloadAt);
        if (!attributes.equals(checked)) {
          EventAttributes.check(attributes);
          checked = attributes;
        }
      }
      int payloadBytes = lengthAt(payloadAt);
      starts[count + 1] = payloadAt + Varint.size(payloadBytes) + payloadBytes;
      largest = Math.max(largest, attributesBytes + payloadBytes);
      total += attributesBytes + payloadBytes;
    }
    if (count == 0) {
      throw new MalformedException("a batch has no events");
    }
    this.offsets = starts.length == count + 1 ? starts : Arrays.copyOf(starts, count + 1);
    this.largestEventBytes = largest;
    this.totalEventBytes = total;
    this.hasAttributes = !checked.isEmpty();
  }

  /** Returns the fields of the payload of a batch message. */
  static Consumer<FieldWriter> fields(
      Header header, @Nullable String service, List<Entry> entries) {
    int eventsBytes = encodedSize(entries);
    return writer -> {
      writer.bytes(EPOCH, header.epoch);
      writer.varint(FIRST, header.first);
      writer.varint(TIME, header.timeMs);
      writer.varint(SINCE_PREVIOUS, header.timeMs - header.previousTimeMs);
      writer.varint(SINCE_START, header.timeMs - header.startTimeMs);
      writer.bytes(PREVIOUS_LINK, header.previousLink);
      writer.bytes(SERVICE, service == null ? null : Bytes.utf8(service));
      writer.sized(
          EVENTS,
          eventsBytes,
          body -> {
            for (Entry entry : entries) {
              body.varint(entry.attributes.size());
              body.raw(entry.attributes);
              body.varint(entry.payload.size());
              body.raw(entry.payload);
            }
          });
    };
  }

  private static int encodedSize(List<Entry> entries) {
    int bytes = 0;
    for (Entry entry : entries) {
      bytes += entry.encodedSize();
    }
    return bytes;
  }

  private static boolean areInRange(long[] numbers) {
    for (long number : numbers) {
      if (number < 0 || number > MAX_NUMBER) {
        return false;
      }
    }
    return true;
  }

  /** Decodes the payload of a batch message. It does not verify the signature. */
  static Batch decode(GossipMessage message) throws MalformedException {
    Bytes from = message.from();
    Bytes seqno = message.seqno();
    if (from == null || seqno == null || seqno.size() != Long.BYTES) {
      throw new MalformedException("a batch has no author or no sequence number");
    }
    @Nullable Bytes[] values = new @Nullable Bytes[SERVICE + 1];
    long[] numbers = new long[SERVICE + 1];
    try {
      FieldReader.readAll(message.data(), values, numbers);
    } catch (IOException e) {
      throw FieldReader.malformed(e);
    }
    Bytes epoch = values[EPOCH];
    Bytes events = values[EVENTS];
    if (epoch == null
        || epoch.size() != StreamId.EPOCH_BYTES
        || events == null
        || numbers[FIRST] == 0
        || !areInRange(numbers)) {
      throw new MalformedException("the header of a batch is incomplete or out of range");
    }
    // A subscriber retains the whole message for each of its events.
    if (message.data().size() > events.size() + OVERHEAD_BYTES
        || message.encodedSize() > events.size() + MAX_ENVELOPE_BYTES) {
      throw new MalformedException("a batch is padded with other fields");
    }
    long timeMs = numbers[TIME];
    var stream = new StreamId(message.topic(), PeerId.fromBytes(from.compact()), epoch.compact());
    var header =
        new Header(
            stream.epoch(),
            numbers[FIRST],
            timeMs,
            timeMs - numbers[SINCE_PREVIOUS],
            timeMs - numbers[SINCE_START],
            Objects.requireNonNullElse(values[PREVIOUS_LINK], Bytes.EMPTY));
    return new Batch(
        message,
        stream,
        header,
        seqno.beLong(0),
        events,
        Objects.requireNonNullElse(values[SERVICE], Bytes.EMPTY));
  }

  /**
   * Returns whether all batches are authentic. A batch is authentic if its successor in the list
   * links to it, so an unbroken run costs one signature check.
   */
  public static boolean areAuthentic(List<Batch> batches, Predicate<GossipMessage> isSigned) {
    Batch successor = null;
    for (Batch batch : batches.reversed()) {
      boolean linked = successor != null && successor.vouchesFor(batch);
      if (!linked && !isSigned.test(batch.message)) {
        return false;
      }
      successor = batch;
    }
    return true;
  }

  /** Returns whether it links to a batch, which is then authentic if this one is. */
  public boolean vouchesFor(Batch previous) {
    return stream.equals(previous.stream) && header.previousLink.equals(previous.message.link());
  }

  public GossipMessage message() {
    return message;
  }

  public StreamId stream() {
    return stream;
  }

  public Header header() {
    return header;
  }

  /**
   * Returns the service name that the author claims, or an empty string. A keeper verifies it
   * before it stores the batch, so that readers need no credential of a process that has long gone.
   */
  public String service() {
    return service.utf8();
  }

  /** Returns the number of the first event. */
  public long first() {
    return header.first;
  }

  /** Returns the number of the last event. */
  public long last() {
    return header.first + count() - 1;
  }

  public int count() {
    return offsets.length - 1;
  }

  /** Returns the largest {@link Entry#size}. */
  public int largestEventBytes() {
    return largestEventBytes;
  }

  /** Returns the sum of all {@link Entry#size}s. */
  public int totalEventBytes() {
    return totalEventBytes;
  }

  /** Returns whether any event has attributes. */
  public boolean hasAttributes() {
    return hasAttributes;
  }

  /** Returns an event, as slices of the message. */
  public Entry entry(int index) {
    try {
      int attributesBytes = lengthAt(offsets[index]);
      int attributesAt = offsets[index] + Varint.size(attributesBytes);
      int end = offsets[index + 1];
      return new Entry(
          events.slice(attributesAt, attributesAt + attributesBytes),
          events.slice(end - lengthAt(attributesAt + attributesBytes), end));
    } catch (MalformedException e) {
      throw new IllegalStateException("the buffer of a batch was modified", e);
    }
  }

  /**
   * Returns the gossipsub sequence number of an event. A batch reserves the even numbers after its
   * own, so an event has the same message id in its batch and as a plain copy.
   */
  public long seqnoOf(int index) {
    return seqno + 1 + 2L * index;
  }

  /** Returns an event as a message of its own, without a signature. */
  public GossipMessage unpack(int index) {
    return GossipMessage.authored(
        stream.author().bytes(),
        MessageAuthor.encodeSeqno(seqnoOf(index)),
        stream.topic(),
        entry(index).payload);
  }

  private int lengthAt(int at) throws MalformedException {
    long length = Varint.get(events, at);
    if (length > events.size() - at - Varint.size(length)) {
      throw new MalformedException("an event extends beyond the end of its batch");
    }
    return (int) length;
  }
}
