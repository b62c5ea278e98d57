package io.kaiku.durable.core.order;

import com.google.protobuf.InvalidProtocolBufferException;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the log, and its encoding.
 *
 * @param reign the random number that its leader chose when it was elected
 * @param number the sequence number of this entry among those that the leader has proposed since
 *     then
 * @param clockMs the time of day by the keepers' clocks
 * @param ageMs the running time of the log: how long it has had a leader, by monotonic clocks.
 *     Neither an outage nor a jump of the time of day shortens a window that is measured by it.
 * @param hasLatestRules whether it has the third version. Under its rules, a stamp exceeds all that
 *     the topic has, the tables hold the originals of duplicates, and a duplicate counts against no
 *     quota.
 */
public record LogEntry(
    long reign,
    long number,
    long clockMs,
    long ageMs,
    List<LogCommand> commands,
    boolean hasLatestRules) {
  /**
   * The latest version of entries and tables, and of the rules by which they are applied. A leader
   * may use a version once all members know it.
   */
  public static final int VERSION = 3;

  /** The version that has added replicated topics. */
  public static final int SITES_VERSION = 2;

  /** The most that the numbers of an import take, with their tags. */
  private static final int IMPORT_BYTES = 9 * 11;

  /** Returns the lowest version that can hold some data. */
  public static int versionFor(boolean hasSites) {
    return hasSites ? SITES_VERSION : 1;
  }

  private static boolean hasSites(LogCommand command) {
    return command instanceof LogCommand.Import
        || command instanceof LogCommand.Skip
        || command instanceof LogCommand.Confirm
        || (command instanceof LogCommand.Put put && put.entry().site().isReplicated());
  }

  /** Returns the batch that a command appends, or null. */
  public static @Nullable Batch batchOf(LogCommand command) {
    return switch (command) {
      case LogCommand.Publish publish -> publish.batch();
      case LogCommand.Import imported -> imported.batch();
      case LogCommand.Copy copy -> copy.batch();
      default -> null;
    };
  }

  public Bytes encode() {
    var wire =
        LogWire.LogEntry.newBuilder()
            .setReign(reign)
            .setNumber(number)
            .setClockMs(clockMs)
            .setAgeMs(ageMs);
    List<Bytes> batches = new ArrayList<>();
    boolean hasSites = false;
    for (LogCommand command : commands) {
      wire.addCommands(toWire(command));
      hasSites |= hasSites(command);
      Batch batch = batchOf(command);
      if (batch != null) {
        batches.add(batch.message().encoded());
      }
    }
    wire.setVersion(hasLatestRules ? VERSION : versionFor(hasSites));
    return ProtoBytes.encodeDelimited(wire.build()).concat(batches.toArray(Bytes[]::new));
  }

  /** Returns an upper bound for the size of a command in an entry. */
  public static int sizeOf(LogCommand command) {
    return 32
        + switch (command) {
          case LogCommand.Publish publish -> publish.batch().message().encodedSize();
          // A backlog has an import for each event, and encoding it would cost as much as hashing
          // it.
          case LogCommand.Import imported ->
              IMPORT_BYTES
                  + 3 * imported.place().site().length()
                  + imported.duplicates().size()
                  + imported.copies().size()
                  + imported.batch().message().encodedSize();
          case LogCommand.Copy copy -> copy.batch().message().encodedSize();
          default -> toWire(command).build().getSerializedSize();
        };
  }

  private static LogWire.Command.Builder toWire(LogCommand command) {
    var wire = LogWire.Command.newBuilder();
    return switch (command) {
      case LogCommand.Publish(Batch batch, long stable) -> wire.setPublish(toWire(batch, stable));
      case LogCommand.Import imported ->
          wire.setImportRecord(
              LogWire.ImportRecord.newBuilder()
                  .setTopicId(imported.topicId())
                  .setAfter(imported.after())
                  .setBatch(toWire(imported.batch(), imported.acknowledged()))
                  .setOrigin(imported.place().toWire())
                  .setDuplicates(ProtoBytes.toByteString(imported.duplicates()))
                  .setCopies(ProtoBytes.toByteString(imported.copies())));
      case LogCommand.Copy(long topicId, Batch batch) ->
          wire.setCopy(LogWire.Copy.newBuilder().setTopicId(topicId).setBatch(toWire(batch, 0)));
      case LogCommand.SkipAll(String topic, long topicId, OriginVector ends) ->
          wire.setSkipAll(
              LogWire.SkipAll.newBuilder()
                  .setTopic(topic)
                  .setTopicId(topicId)
                  .setEnds(ends.toWire()));
      case LogCommand.Recreate(long version, String name) ->
          wire.setExpectedVersion(version).setRecreate(name);
      case LogCommand.Skip skip ->
          wire.setSkip(
              LogWire.Skip.newBuilder()
                  .setTopic(skip.topic())
                  .setTopicId(skip.topicId())
                  .setAfter(skip.after())
                  .setEnd(skip.end().toWire())
                  .setIsLoss(skip.isLoss()));
      case LogCommand.Confirm confirm ->
          wire.setConfirm(
              LogWire.Confirm.newBuilder()
                  .setTopic(confirm.topic())
                  .setTopicId(confirm.topicId())
                  .setSite(confirm.site())
                  .setHeld(confirm.held().toWire()));
      case LogCommand.Barrier(long token) -> wire.setBarrier(token);
      case LogCommand.Put(long version, TopicEntry entry) ->
          wire.setExpectedVersion(version).setPut(entry.toWire());
      case LogCommand.Delete(long version, String name) ->
          wire.setExpectedVersion(version).setDelete(name);
      case LogCommand.Adopt adopt ->
          wire.setExpectedVersion(adopt.expectedVersion())
              .setAdopt(
                  LogWire.Adopt.newBuilder()
                      .setName(adopt.name())
                      .addAllEvents(adopt.events().stream().map(StreamEnd::toWire).toList())
                      .addAllDeadLetters(
                          adopt.deadLetters().stream().map(StreamEnd::toWire).toList()));
      case LogCommand.SetRoster(long version, Roster roster) ->
          wire.setExpectedVersion(version).setSetRoster(roster.toWire());
      case LogCommand.Checkpoint() -> wire.setCheckpoint(true);
      case LogCommand.ImportPart part ->
          wire.setImportPart(
              LogWire.ImportPart.newBuilder()
                  .setPosition(part.position())
                  .setTotalBytes(part.totalBytes())
                  .setDigest(ProtoBytes.toByteString(part.digest()))
                  .setPart(ProtoBytes.toByteString(part.part())));
    };
  }

  private static LogWire.Publish.Builder toWire(Batch batch, long stable) {
    return LogWire.Publish.newBuilder().setBytes(batch.message().encodedSize()).setStable(stable);
  }

  /** Decodes an entry. Its batches are slices of the encoding. */
  public static LogEntry decode(Bytes encoded) throws MalformedException {
    long size = Varint.get(encoded, 0);
    LogWire.LogEntry wire;
    try {
      wire =
          LogWire.LogEntry.parseFrom(
              ProtoBytes.toByteString(slice(encoded, Varint.size(size), size)));
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedException("an entry of the log is malformed: " + e.getMessage(), e);
    }
    checkVersion(wire.getVersion());
    List<LogCommand> commands = new ArrayList<>();
    int at = Varint.size(size) + (int) size;
    for (LogWire.Command command : wire.getCommandsList()) {
      LogWire.Publish extent =
          switch (command.getKindCase()) {
            case IMPORT_RECORD -> command.getImportRecord().getBatch();
            case COPY -> command.getCopy().getBatch();
            default -> command.getPublish();
          };
      Bytes batch = slice(encoded, at, extent.getBytes());
      at += batch.size();
      commands.add(fromWire(command, batch));
    }
    return new LogEntry(
        wire.getReign(),
        wire.getNumber(),
        wire.getClockMs(),
        wire.getAgeMs(),
        commands,
        wire.getVersion() == VERSION);
  }

  /** Rejects stored data of a later release. */
  public static void checkVersion(int version) throws MalformedException {
    if (version < 1 || version > VERSION) {
      throw new MalformedException(
          "it has format version "
              + version
              + ", but this release reads only versions 1 to "
              + VERSION
              + "; use the release that wrote it");
    }
  }

  private static Bytes slice(Bytes encoded, int at, long size) throws MalformedException {
    if (size < 0 || size > encoded.size() - at) {
      throw new MalformedException("an entry of the log is truncated");
    }
    return encoded.slice(at, at + (int) size);
  }

  private static LogCommand fromWire(LogWire.Command wire, Bytes batch) throws MalformedException {
    long version = wire.getExpectedVersion();
    return switch (wire.getKindCase()) {
      case PUBLISH ->
          new LogCommand.Publish(
              GossipMessage.decodeBatch(batch).batch(), wire.getPublish().getStable());
      case IMPORT_RECORD -> {
        LogWire.ImportRecord imported = wire.getImportRecord();
        yield new LogCommand.Import(
            imported.getTopicId(),
            imported.getAfter(),
            OriginPlace.fromWire(imported.getOrigin()),
            GossipMessage.decodeBatch(batch).batch(),
            imported.getBatch().getStable(),
            ProtoBytes.fromByteString(imported.getDuplicates()).compact(),
            ProtoBytes.fromByteString(imported.getCopies()).compact());
      }
      case COPY ->
          new LogCommand.Copy(
              wire.getCopy().getTopicId(), GossipMessage.decodeBatch(batch).batch());
      case SKIP_ALL -> {
        LogWire.SkipAll skip = wire.getSkipAll();
        yield new LogCommand.SkipAll(
            skip.getTopic(), skip.getTopicId(), OriginVector.fromWire(skip.getEnds()));
      }
      case RECREATE -> new LogCommand.Recreate(version, wire.getRecreate());
      case SKIP -> {
        LogWire.Skip skip = wire.getSkip();
        yield new LogCommand.Skip(
            skip.getTopic(),
            skip.getTopicId(),
            skip.getAfter(),
            OriginEnd.fromWire(skip.getEnd()),
            skip.getIsLoss());
      }
      case CONFIRM -> {
        LogWire.Confirm confirm = wire.getConfirm();
        yield new LogCommand.Confirm(
            confirm.getTopic(),
            confirm.getTopicId(),
            confirm.getSite(),
            OriginVector.fromWire(confirm.getHeld()));
      }
      case BARRIER -> new LogCommand.Barrier(wire.getBarrier());
      case PUT -> new LogCommand.Put(version, TopicEntry.fromWire(wire.getPut()));
      case DELETE -> new LogCommand.Delete(version, wire.getDelete());
      case ADOPT -> {
        String name = wire.getAdopt().getName();
        yield new LogCommand.Adopt(
            version,
            name,
            StreamEnd.fromWire(name, wire.getAdopt().getEventsList()),
            StreamEnd.fromWire(
                DeadLetterRecord.topicFor(name), wire.getAdopt().getDeadLettersList()));
      }
      case SET_ROSTER -> new LogCommand.SetRoster(version, Roster.fromWire(wire.getSetRoster()));
      case CHECKPOINT -> new LogCommand.Checkpoint();
      case IMPORT_PART -> {
        LogWire.ImportPart part = wire.getImportPart();
        yield new LogCommand.ImportPart(
            part.getPosition(),
            part.getTotalBytes(),
            ProtoBytes.fromByteString(part.getDigest()),
            ProtoBytes.fromByteString(part.getPart()));
      }
      case KIND_NOT_SET ->
          throw new MalformedException("an entry of the log has an unknown command");
    };
  }
}
