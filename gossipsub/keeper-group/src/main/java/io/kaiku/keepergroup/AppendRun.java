package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;

/**
 * Requests of one leader, each of which continues the one before it, so that they can share a sync.
 */
record AppendRun(List<AppendEntriesRequestProto> requests) {
  /** Returns the longest run at the start of some frames, of which the first is an append. */
  static AppendRun startOf(List<Bytes> frames) throws InvalidProtocolBufferException {
    var requests = new ArrayList<>(List.of(parse(frames.getFirst())));
    try {
      for (Bytes frame : frames.subList(1, frames.size())) {
        var next = !frame.isEmpty() && frame.at(0) == RaftFrames.APPEND ? parse(frame) : null;
        if (next == null || !continues(next, requests.getLast())) {
          break;
        }
        requests.add(next);
      }
    } catch (InvalidProtocolBufferException e) {
      // That frame is refused in its own turn.
    }
    return new AppendRun(requests);
  }

  private static AppendEntriesRequestProto parse(Bytes frame)
      throws InvalidProtocolBufferException {
    return RaftFrames.parse(AppendEntriesRequestProto.parser(), frame.slice(1));
  }

  private static boolean continues(AppendEntriesRequestProto next, AppendEntriesRequestProto last) {
    var end =
        last.getEntriesCount() == 0
            ? last.getPreviousLog()
            : TermIndex.valueOf(last.getEntriesList().getLast()).toProto();
    return last.hasPreviousLog()
        && next.hasPreviousLog()
        && next.getPreviousLog().equals(end)
        && next.getLeaderTerm() == last.getLeaderTerm()
        && next.getInitializing() == last.getInitializing()
        && partiesOf(next).equals(partiesOf(last));
  }

  private static RaftRpcRequestProto partiesOf(AppendEntriesRequestProto request) {
    return request.getServerRequest().toBuilder().clearCallId().build();
  }

  /** Returns the request that the leader could have sent instead of these. */
  AppendEntriesRequestProto merged() {
    if (requests.size() == 1) {
      return requests.getFirst();
    }
    var merged = requests.getFirst().toBuilder().clearEntries();
    for (AppendEntriesRequestProto request : requests) {
      merged
          .addAllEntries(request.getEntriesList())
          .setLeaderCommit(Math.max(merged.getLeaderCommit(), request.getLeaderCommit()));
    }
    return merged.build();
  }

  /**
   * Returns the replies that the reply to {@link #merged} stands for. A rejection applies to all.
   */
  List<AppendEntriesReplyProto> replies(AppendEntriesReplyProto merged) {
    return requests.size() == 1
        ? List.of(merged)
        : requests.stream().map(request -> replyTo(request, merged)).toList();
  }

  private static AppendEntriesReplyProto replyTo(
      AppendEntriesRequestProto request, AppendEntriesReplyProto merged) {
    var reply = merged.toBuilder().setMatchIndex(-1).setIsHearbeat(request.getEntriesCount() == 0);
    reply.getServerReplyBuilder().setCallId(request.getServerRequest().getCallId());
    if (merged.getResult() == AppendResult.SUCCESS && request.getEntriesCount() > 0) {
      long last = request.getEntriesList().getLast().getIndex();
      reply.setMatchIndex(last).setNextIndex(last + 1);
    }
    return reply.build();
  }
}
