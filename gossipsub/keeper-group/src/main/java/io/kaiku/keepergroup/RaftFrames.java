package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteOutput;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * The frames between members: one byte for the kind, and a message of Ratis's {@code Raft.proto}.
 * Each request has one response. Large entries are not copied.
 */
final class RaftFrames {
  /** Allows for the header, and for the tag and length of each entry. */
  static final int MAX_REQUEST_BYTES = RatisSettings.APPEND_BYTES + (64 << 10);

  static final int MAX_RESPONSE_BYTES = 4 << 10;

  // The kinds of requests.
  static final byte APPEND = 1;
  static final byte VOTE = 2;
  static final byte SNAPSHOT = 3;
  static final byte START_ELECTION = 4;

  /** A response with Ratis's reply. */
  static final byte REPLY = 0;

  /**
   * A response with Ratis's reply, from a follower that wants no more entries until it has sent a
   * {@link #REPLY}.
   */
  static final byte BACKLOGGED = 1;

  /** A response with a reason in UTF-8. */
  static final byte REFUSED = 2;

  private static final int MIN_SHARED_BYTES = 8 << 10;
  private static final int LENGTH_DELIMITED = 2;

  private RaftFrames() {}

  static Bytes encode(byte kind, MessageLite message) {
    return Bytes.wrap(new byte[] {kind}).concat(Bytes.wrap(message.toByteArray()));
  }

  static Bytes refusal(String reason) {
    return Bytes.wrap(new byte[] {REFUSED}).concat(Bytes.utf8(reason));
  }

  /** Returns the parts of a frame. It omits the members' commit indexes, which only clients use. */
  static List<Bytes> encodeAppend(AppendEntriesRequestProto request) {
    var header = request.toBuilder().clearCommitInfos();
    if (request.getSerializedSize() < (long) MIN_SHARED_BYTES * request.getEntriesCount()) {
      return List.of(encode(APPEND, header.build()));
    }
    List<Bytes> parts = new ArrayList<>(List.of(encode(APPEND, header.clearEntries().build())));
    for (LogEntryProto entry : request.getEntriesList()) {
      Bytes data = bytesOf(entry.getStateMachineLogEntry().getLogData());
      parts.add(field(AppendEntriesRequestProto.ENTRIES_FIELD_NUMBER, headOf(entry, data), data));
      if (!data.isEmpty()) {
        parts.add(data);
      }
    }
    return parts;
  }

  /** Encodes an entry up to its data, which comes last: protobuf allows any order of fields. */
  private static Bytes headOf(LogEntryProto entry, Bytes data) {
    if (data.isEmpty()) {
      return Bytes.wrap(entry.toByteArray());
    }
    Bytes body =
        Bytes.wrap(entry.getStateMachineLogEntry().toBuilder().clearLogData().build().toByteArray())
            .concat(field(StateMachineLogEntryProto.LOGDATA_FIELD_NUMBER, Bytes.EMPTY, data));
    return Bytes.wrap(entry.toBuilder().clearStateMachineLogEntry().build().toByteArray())
        .concat(field(LogEntryProto.STATEMACHINELOGENTRY_FIELD_NUMBER, body, data));
  }

  /** Encodes a field whose value is a head and a tail, without the tail. */
  private static Bytes field(long number, Bytes head, Bytes tail) {
    return Bytes.join(
        Varint.encode((number << 3) | LENGTH_DELIMITED),
        Varint.encode((long) head.size() + tail.size()),
        head);
  }

  /** Parses a message whose byte fields share the given array. */
  static <M> M parse(Parser<M> parser, Bytes message) throws InvalidProtocolBufferException {
    CodedInputStream in = wrap(message).newCodedInput();
    in.enableAliasing(true);
    return parser.parseFrom(in);
  }

  static ByteString wrap(Bytes bytes) {
    return UnsafeByteOperations.unsafeWrap(bytes.array(), bytes.offset(), bytes.size());
  }

  static Bytes bytesOf(ByteString string) {
    var output = new SharingOutput();
    try {
      UnsafeByteOperations.unsafeWriteTo(string, output);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return output.bytes;
  }

  /** Receives the array of a {@link ByteString}, which has no accessor for it. */
  private static final class SharingOutput extends ByteOutput {
    private Bytes bytes = Bytes.EMPTY;

    private void add(Bytes part) {
      bytes = bytes.isEmpty() ? part : bytes.concat(part);
    }

    @Override
    public void write(byte value) {
      add(Bytes.wrap(new byte[] {value}));
    }

    @Override
    public void write(byte[] array, int offset, int size) {
      add(Bytes.copyOf(array, offset, size));
    }

    @Override
    public void write(ByteBuffer buffer) {
      add(Bytes.copyOf(buffer));
    }

    @Override
    public void writeLazy(byte[] array, int offset, int size) {
      add(Bytes.wrap(array, offset, size));
    }

    @Override
    public void writeLazy(ByteBuffer buffer) {
      write(buffer);
    }
  }

  /** Returns a heartbeat that changes neither the log nor the commit index. */
  static AppendEntriesRequestProto probe(RaftRpcRequestProto header, long term) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(header)
        .setLeaderTerm(term)
        .setLeaderCommit(-1)
        .setInitializing(true)
        .build();
  }
}
