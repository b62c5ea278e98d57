package io.kaiku.records.core;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.records.proto.EntryVersion;
import io.kaiku.records.proto.RecordsRequest;
import io.kaiku.records.proto.RecordsResponse;
import io.kaiku.records.proto.RecordsResponse.Status;
import java.util.ArrayList;
import java.util.List;

/** Encodes and decodes a {@link RecordMessage}. It verifies no signature, so it is cheap. */
public final class RecordCodec {
  public static final String PROTOCOL = "/kaiku/records/1.0.0";

  /** The maximum size of a message: a page and 256 versions. */
  public static final int MAX_BYTES = 80 << 10;

  static final int HASH_BYTES = 32;

  private RecordCodec() {}

  /** Encodes a request or a response. */
  public static Bytes encode(RecordMessage message) {
    return ProtoBytes.encode(
        switch (message) {
          case RecordMessage.Get(var key, var have, int offset) ->
              RecordsRequest.newBuilder()
                  .setType(RecordsRequest.Type.GET)
                  .setKey(ProtoBytes.toByteString(key))
                  .addAllHave(encodeVersions(have))
                  .setOffset(offset)
                  .build();
          case RecordMessage.Put(var entry) ->
              RecordsRequest.newBuilder()
                  .setType(RecordsRequest.Type.PUT)
                  .addEntries(ProtoBytes.toByteString(entry))
                  .build();
          case RecordMessage.Repair(var entries) ->
              RecordsRequest.newBuilder()
                  .setType(RecordsRequest.Type.REPAIR)
                  .addAllEntries(encodeEntries(entries))
                  .build();
          case RecordMessage.Response(var outcome, long clockMs, var versions, var entries) ->
              RecordsResponse.newBuilder()
                  .setStatus(encodeOutcome(outcome))
                  .setClockMs(clockMs)
                  .addAllVersions(encodeVersions(versions))
                  .addAllEntries(encodeEntries(entries))
                  .build();
        });
  }

  /** Decodes a request. */
  public static RecordMessage decodeRequest(Bytes encoded) throws MalformedException {
    RecordsRequest request =
        RecordWireLimits.RECORDS_REQUEST.parse(encoded, RecordsRequest.parser());
    return switch (request.getType()) {
      case GET -> {
        if (request.getOffset() < 0 || request.getOffset() >= SlotMap.SLOTS) {
          throw new MalformedException("the offset of a GET must be 0 to 255");
        }
        yield new RecordMessage.Get(
            decodeHash(request.getKey()),
            decodeVersions(request.getHaveList()),
            request.getOffset());
      }
      case PUT -> {
        if (request.getEntriesCount() != 1) {
          throw new MalformedException("a PUT must have exactly one entry");
        }
        yield new RecordMessage.Put(ProtoBytes.fromByteString(request.getEntries(0)));
      }
      case REPAIR -> new RecordMessage.Repair(decodeEntries(request.getEntriesList()));
      case UNKNOWN, UNRECOGNIZED -> throw new MalformedException("the request has an unknown type");
    };
  }

  /** Decodes a response. An unknown status is a rejection. */
  public static RecordMessage.Response decodeResponse(Bytes encoded) throws MalformedException {
    RecordsResponse response =
        RecordWireLimits.RECORDS_RESPONSE.parse(encoded, RecordsResponse.parser());
    return new RecordMessage.Response(
        decodeOutcome(response.getStatus()),
        checkTime(response.getClockMs()),
        decodeVersions(response.getVersionsList()),
        decodeEntries(response.getEntriesList()));
  }

  private static Status encodeOutcome(ServerOutcome outcome) {
    return switch (outcome) {
      case OK -> Status.OK;
      case SUPERSEDED -> Status.SUPERSEDED;
      case INVALID -> Status.INVALID;
      case CLOCK_SKEW -> Status.CLOCK_SKEW;
      case FULL -> Status.FULL;
      case RATE_LIMITED -> Status.RATE_LIMITED;
      case NO_RESPONSE, UNSUPPORTED -> throw new IllegalArgumentException(outcome + " is not sent");
    };
  }

  private static ServerOutcome decodeOutcome(Status status) {
    return switch (status) {
      case OK -> ServerOutcome.OK;
      case SUPERSEDED -> ServerOutcome.SUPERSEDED;
      case INVALID, UNKNOWN, UNRECOGNIZED -> ServerOutcome.INVALID;
      case CLOCK_SKEW -> ServerOutcome.CLOCK_SKEW;
      case FULL -> ServerOutcome.FULL;
      case RATE_LIMITED -> ServerOutcome.RATE_LIMITED;
    };
  }

  private static List<EntryVersion> encodeVersions(List<SlotVersion> versions) {
    return versions.stream()
        .map(
            version ->
                EntryVersion.newBuilder()
                    .setSlot(version.slot())
                    .setTimestampMs(version.timestampMs())
                    .setHash(ProtoBytes.toByteString(version.hash()))
                    .build())
        .toList();
  }

  private static List<SlotVersion> decodeVersions(List<EntryVersion> encoded)
      throws MalformedException {
    List<SlotVersion> versions = new ArrayList<>();
    for (EntryVersion version : encoded) {
      SlotMap.checkSlot(version.getSlot());
      if (!versions.isEmpty() && version.getSlot() <= versions.getLast().slot()) {
        throw new MalformedException("the versions are not in ascending order of their slots");
      }
      versions.add(
          new SlotVersion(
              version.getSlot(),
              checkTime(version.getTimestampMs()),
              decodeHash(version.getHash())));
    }
    return versions;
  }

  private static List<ByteString> encodeEntries(List<Bytes> entries) {
    return entries.stream().map(ProtoBytes::toByteString).toList();
  }

  private static List<Bytes> decodeEntries(List<ByteString> encoded) {
    return encoded.stream().map(ProtoBytes::fromByteString).toList();
  }

  private static Bytes decodeHash(ByteString hash) throws MalformedException {
    if (hash.size() != HASH_BYTES) {
      throw new MalformedException("a key or a hash must have " + HASH_BYTES + " bytes");
    }
    return ProtoBytes.fromByteString(hash);
  }

  private static long checkTime(long timeMs) throws MalformedException {
    if (timeMs < 0 || timeMs > SignedGrant.MAX_TIME_MS) {
      throw new MalformedException("a time lies outside the years 1970 to 9999");
    }
    return timeMs;
  }
}
