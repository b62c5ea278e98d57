package io.kaiku.durable.core.keeper;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.proto.ProtoBytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a keeper has in its store besides batches. The first byte of a key is its kind, and values
 * use the encoding of the messages.
 */
final class SavedState {
  private static final byte MANIFEST = 1;
  private static final byte HORIZON = 2;
  private static final byte STREAM = 3;
  private static final byte DEFINITION = 4;
  private static final byte PROGRESS = 5;
  private static final byte LEASES = 6;
  private static final byte INCOMPLETE = 7;
  private static final byte CLOCK = 8;
  private static final byte FAILURES = 9;
  private static final byte ACCESS = 16;
  private static final byte ENTRY = 17;
  private static final byte REMOVALS = 18;

  final List<StreamState> streams = new ArrayList<>();
  final List<Definition> definitions = new ArrayList<>();

  /** One entry for each stream of each subscription, and one without a stream. */
  final List<Progress> progress = new ArrayList<>();

  final List<Removals> removals = new ArrayList<>();
  final List<FailurePart> failures = new ArrayList<>();
  final Map<String, Bytes> leases = new HashMap<>();

  /** Null unless the topic has had publisher order. */
  @Nullable Manifest manifest;

  /** Null unless the topic is in a catalogue. An ordered topic's manifest follows from it. */
  @Nullable TopicEntry entry;

  /** The version that the settings had when they gave the manifest, or 0 if it is unknown. */
  long settingsVersion;

  @Nullable SavedAccess access;
  long horizonMs;
  @Nullable Clock clock;

  /** A part of a {@link FailureTable}. */
  record FailurePart(int index, Progress progress) {}

  /**
   * The state of the retention clock.
   *
   * @param differingMs the running time for which the system clock has differed
   */
  record Clock(long timeMs, long differingMs) {}

  /** Reads the state of a topic. */
  SavedState(String topic, TopicStore store) {
    var decoder = new ValueDecoder(topic);
    try {
      for (var value : store.state().entrySet()) {
        read(value.getKey(), value.getValue(), decoder);
      }
    } catch (MalformedException | InvalidProtocolBufferException e) {
      throw new StoreException.Failed(
          "the state of topic " + topic + " is intact but cannot be decoded: " + Causes.describe(e),
          e);
    }
  }

  private void read(Bytes key, Bytes value, ValueDecoder decoder)
      throws MalformedException, InvalidProtocolBufferException {
    ByteString encoded = ProtoBytes.toByteString(value);
    switch (key.at(0)) {
      case MANIFEST -> {
        Wire.SavedManifest saved = Wire.SavedManifest.parseFrom(encoded);
        manifest = ValueDecoder.manifest(saved.getManifest());
        settingsVersion = saved.getSettingsVersion();
      }
      case ACCESS -> access = SavedAccess.fromWire(Wire.SavedAccess.parseFrom(encoded));
      case ENTRY -> entry = TopicEntry.fromWire(Wire.TopicEntry.parseFrom(encoded));
      case HORIZON -> horizonMs = value.beLong(0);
      case CLOCK -> clock = new Clock(value.beLong(0), value.beLong(Long.BYTES));
      case STREAM -> streams.add(decoder.streamState(Wire.StreamState.parseFrom(encoded)));
      case DEFINITION -> definitions.add(decoder.definition(Wire.Definition.parseFrom(encoded)));
      case PROGRESS -> progress.add(decoder.progress(Wire.Progress.parseFrom(encoded)));
      case FAILURES ->
          failures.add(
              new FailurePart(key.at(1), decoder.progress(Wire.Progress.parseFrom(encoded))));
      case REMOVALS -> removals.add(Removals.fromWire(Wire.Removals.parseFrom(encoded), decoder));
      case LEASES -> leases.put(key.slice(1).utf8(), value);
      case INCOMPLETE ->
          throw new StoreException.Failed(
              "the store is an incomplete backup; delete it, and make the backup again", null);
      default -> {} // A later release may add kinds.
    }
  }

  static void putEntry(TopicStore store, TopicEntry entry) {
    store.put(key(ENTRY), ProtoBytes.encode(entry.toWire()));
  }

  static void putAccess(TopicStore store, SavedAccess access) {
    store.put(key(ACCESS), ProtoBytes.encode(access.toWire()));
  }

  /** Sets or clears the flag that makes a topic unreadable while it is being copied. */
  static void putIncomplete(TopicStore store, boolean incomplete) {
    store.put(key(INCOMPLETE), incomplete ? Bytes.EMPTY : null);
  }

  static void putHorizon(TopicStore store, long horizonMs) {
    store.put(key(HORIZON), Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(horizonMs).array()));
  }

  static void putClock(TopicStore store, Clock clock) {
    var value =
        ByteBuffer.allocate(2 * Long.BYTES).putLong(clock.timeMs()).putLong(clock.differingMs());
    store.put(key(CLOCK), Bytes.wrap(value.array()));
  }

  static void putStream(TopicStore store, StreamState state) {
    store.put(streamKey(state.stream()), ProtoBytes.encode(ValueEncoder.streamState(state)));
  }

  /** Writes a part of the {@link RemovedEvents} of a stream, or removes it. */
  static void putRemovals(TopicStore store, StreamId stream, long index, @Nullable Removals part) {
    store.put(
        key(
            REMOVALS,
            Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(index).array()),
            streamKey(stream)),
        part == null ? null : ProtoBytes.encode(part.toWire()));
  }

  static void removeStream(TopicStore store, StreamId stream) {
    store.put(streamKey(stream), null);
  }

  static void putDefinition(TopicStore store, Definition definition) {
    store.put(
        key(DEFINITION, Bytes.utf8(definition.name())),
        ProtoBytes.encode(ValueEncoder.definition(definition)));
  }

  /** Removes what is left of a deleted subscription. */
  static void removeSubscription(TopicStore store, String name) {
    store.put(key(LEASES, Bytes.utf8(name)), null);
    store.put(key(DEFINITION, Bytes.utf8(name)), null);
  }

  static void putLeases(TopicStore store, String name, Bytes leases) {
    store.put(key(LEASES, Bytes.utf8(name)), leases);
  }

  /** Writes progress that has at most one stream. */
  static void putProgress(TopicStore store, Progress progress) {
    store.put(
        progressKey(progress.name(), progress.offsets().keySet().stream().findFirst().orElse(null)),
        ProtoBytes.encode(ValueEncoder.progress(progress)));
  }

  /** Writes a part of a failure state, or removes it. */
  static void putFailures(TopicStore store, String name, int part, @Nullable Progress progress) {
    store.put(
        key(FAILURES, Bytes.wrap(new byte[] {(byte) part}), Bytes.utf8(name)),
        progress == null ? null : ProtoBytes.encode(ValueEncoder.progress(progress)));
  }

  static void removeProgress(TopicStore store, String name, @Nullable StreamId stream) {
    store.put(progressKey(name, stream), null);
  }

  private static Bytes streamKey(StreamId stream) {
    return key(STREAM, stream.epoch(), stream.author().bytes());
  }

  private static Bytes progressKey(String name, @Nullable StreamId stream) {
    return key(
        PROGRESS,
        Varint.delimited(Bytes.utf8(name)),
        stream == null ? Bytes.EMPTY : streamKey(stream));
  }

  private static Bytes key(byte kind, Bytes... parts) {
    return Bytes.wrap(new byte[] {kind}).concat(parts);
  }
}
