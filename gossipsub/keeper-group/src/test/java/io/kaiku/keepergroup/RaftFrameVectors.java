package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.junit.jupiter.api.Test;

/** Pins the frames between members, which also depend on Ratis. Never regenerate a vector. */
class RaftFrameVectors {
  private static final RaftMessages MESSAGES =
      new RaftMessages(voter(1), voter(2), TestKeeper.GROUP);

  private static Voter voter(int number) {
    return new Voter(
        Identity.ed25519(Bytes.utf8(Integer.toString(number).repeat(32))).peerId(), number);
  }

  @Test
  void framesAreEncodedAsReleased() throws IOException {
    var reply = AppendEntriesReplyProto.newBuilder().setTerm(2).setMatchIndex(3).build();
    var snapshot = InstallSnapshotRequestProto.newBuilder().setLeaderTerm(2).build();
    List<Bytes> frames =
        List.of(
            MESSAGES.append(1, RaftMessages.entry(2, 3, Bytes.utf8("entry")), 2),
            MESSAGES.append(2, RaftMessages.configuration(2, 4, voter(1), voter(2)), 3),
            MESSAGES.vote(3),
            RaftFrames.encode(RaftFrames.SNAPSHOT, snapshot),
            RaftFrames.encode(
                RaftFrames.START_ELECTION, StartLeaderElectionRequestProto.getDefaultInstance()),
            RaftFrames.encode(RaftFrames.REPLY, reply),
            RaftFrames.encode(RaftFrames.BACKLOGGED, reply),
            RaftFrames.refusal("reason"));

    assertThat(Files.readAllLines(Path.of("src/test/resources/frames-1.hex")))
        .map(Bytes::fromHex)
        .isEqualTo(frames);
  }
}
