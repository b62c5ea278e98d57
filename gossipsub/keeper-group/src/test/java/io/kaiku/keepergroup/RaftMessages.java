package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;

/** Constructs the requests of one voter to another. */
record RaftMessages(Voter from, Voter to, Bytes group) {
  static LogEntryProto entry(long term, long index, Bytes data) {
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setStateMachineLogEntry(
            StateMachineLogEntryProto.newBuilder()
                .setClientId(RaftFrames.wrap(TestKeeper.GROUP))
                .setCallId(1_000 * term + index)
                .setLogData(RaftFrames.wrap(data)))
        .build();
  }

  static LogEntryProto configuration(long term, long index, Voter... voters) {
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setConfigurationEntry(
            RaftConfigurationProto.newBuilder()
                .addAllPeers(
                    Stream.of(voters)
                        .map(voter -> RaftIds.peerOf(voter).getRaftPeerProto())
                        .toList()))
        .build();
  }

  static AppendEntriesReplyProto appendReply(Bytes response) {
    try {
      return RaftFrames.parse(AppendEntriesReplyProto.parser(), response.slice(1));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  RaftRpcRequestProto header() {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(RaftIds.of(from).toByteString())
        .setReplyId(RaftIds.of(to).toByteString())
        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(RaftFrames.wrap(group)))
        .build();
  }

  /** Sends one entry. The recipient counts as still catching up, so it starts no election. */
  Bytes append(long previousTerm, LogEntryProto entry, long commitIndex) {
    return append(0, previousTerm, entry, commitIndex);
  }

  Bytes append(long callId, long previousTerm, LogEntryProto entry, long commitIndex) {
    var request =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(header().toBuilder().setCallId(callId))
            .setInitializing(true)
            .setLeaderTerm(entry.getTerm())
            .setLeaderCommit(commitIndex)
            .addEntries(entry);
    if (entry.getIndex() > 0) {
      request.setPreviousLog(TermIndex.valueOf(previousTerm, entry.getIndex() - 1).toProto());
    }
    return RaftFrames.encode(RaftFrames.APPEND, request.build());
  }

  Bytes vote(long term) {
    return RaftFrames.encode(
        RaftFrames.VOTE,
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(header())
            .setCandidateTerm(term)
            .setCandidateLastEntry(TermIndex.valueOf(term - 1, 100).toProto())
            .build());
  }
}
