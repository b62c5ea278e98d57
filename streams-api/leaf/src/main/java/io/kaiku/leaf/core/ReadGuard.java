package io.kaiku.leaf.core;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoLimits;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the responses of keepers for one reading of a subscription, within limits that fit a heap
 * of 16 MiB. The limits of the protocol itself are made for servers. Not thread-safe.
 */
public final class ReadGuard {
  /** The most streams of a topic or mailbox, for each of which the member keeps offsets. */
  public static final int MAX_STREAMS = 1_024;

  /** The most bytes of a response outside its batches, which can grow twentyfold when decoded. */
  private static final int MAX_METADATA_BYTES = 192 << 10;

  /** The largest event, with its envelope. Smaller batches arrive in parts below this size. */
  private static final int MAX_BATCH_BYTES = Manifest.MAX_EVENT_BYTES + (32 << 10);

  static final int MAX_FRAME_BYTES = MAX_BATCH_BYTES + MAX_METADATA_BYTES;

  private static final int BATCHES_FIELD = 7;

  private static final ProtoLimits ENVELOPE =
      ProtoLimits.message("a response")
          .maxBytes(MAX_FRAME_BYTES)
          .repeatedBytes(BATCHES_FIELD, DurableMessage.MAX_BATCHES, MAX_BATCH_BYTES)
          .unknown(32, MAX_METADATA_BYTES)
          .build();

  /** Bounds the unknown fields of a pubsub message, each of which is decoded to an object. */
  private static final ProtoLimits BATCH = batchLimits();

  private final String topic;
  private final long client;
  private final Set<StreamId> streams = new HashSet<>();

  /** Creates the guard for the client with this ID. */
  public ReadGuard(String topic, long client) {
    this.topic = topic;
    this.client = client;
  }

  /**
   * Returns the messages of a frame, or none if it is for an earlier client. A page is split into
   * parts of one batch, so that the events of only one are decoded at a time.
   *
   * @throws MalformedException if the frame is invalid or exceeds a limit
   */
  public List<DurableMessage> decode(Bytes frame) throws MalformedException {
    try {
      ENVELOPE.check(frame);
    } catch (MalformedException e) {
      throw new MalformedException(
          "it is invalid, or describes too many streams for a leaf (" + e.getMessage() + ")", e);
    }
    Envelope envelope = Envelope.decode(frame);
    if (envelope == null
        || !envelope.topic().equals(topic)
        || !(envelope.message() instanceof DurableMessage.Response response)
        || response.client() != client) {
      return List.of();
    }
    for (Bytes batch : envelope.batches()) {
      checkBatch(batch);
    }
    switch (response) {
      case Page page -> {
        count(page.changes().streams().stream().map(StreamState::stream).toList());
        return envelope.split(0).stream().map(Envelope::message).toList();
      }
      case PagePart part -> {
        List<DurableMessage> parts = new ArrayList<>();
        part.batches()
            .forEach(one -> parts.add(new PagePart(client, part.request(), List.of(one))));
        return parts;
      }
      case Located located -> {
        count(located.position().keySet());
        count(located.definition());
      }
      case Grant grant -> {
        count(grant.progress().offsets().keySet());
        count(grant.definition());
      }
      default -> {}
    }
    return List.of(response);
  }

  private void checkBatch(Bytes encoded) throws MalformedException {
    BATCH.check(KeptBatch.signedPartOf(encoded));
    KeptBatch batch = KeptBatch.decode(encoded);
    int attributesBytes =
        IntStream.range(0, batch.count()).map(at -> batch.entry(at).attributes().size()).sum();
    if (attributesBytes > Batch.MAX_BYTES) {
      throw new MalformedException(
          "a batch has " + attributesBytes + " bytes of keys, subjects and headers");
    }
    count(List.of(batch.stream()));
  }

  private void count(@Nullable Definition definition) throws MalformedException {
    if (definition != null) {
      count(definition.start().keySet());
    }
  }

  private void count(Collection<StreamId> named) throws MalformedException {
    streams.addAll(named);
    if (streams.size() > MAX_STREAMS) {
      throw new MalformedException(
          "the topic has more than "
              + MAX_STREAMS
              + " streams, one for each start of a publisher, which is the limit of a leaf");
    }
  }

  private static ProtoLimits batchLimits() {
    ProtoLimits.Builder limits = ProtoLimits.message("a batch").maxBytes(MAX_BATCH_BYTES);
    IntStream.rangeClosed(1, 6).forEach(field -> limits.bytes(field, MAX_BATCH_BYTES));
    return limits.build();
  }
}
