package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.SplittableRandom;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.junit.jupiter.api.Test;

class RaftFramesPropertyTest {
  @Test
  void parsesWhatItHasEncodedWithoutCopyingTheEntries() throws IOException {
    var random = new SplittableRandom(1);
    byte[] data = new byte[1 << 17];
    random.nextBytes(data);
    for (int round = 0; round < 100; round++) {
      var request = AppendEntriesRequestProto.newBuilder().setLeaderTerm(round);
      for (int left = random.nextInt(5); left > 0; left--) {
        int size = random.nextInt(1 << random.nextInt(18));
        request.addEntries(
            random.nextInt(5) == 0
                ? RaftMessages.configuration(round, left)
                : RaftMessages.entry(round, left, Bytes.wrap(data, 1, size)));
      }

      Bytes frame = Bytes.join(RaftFrames.encodeAppend(request.build()).toArray(Bytes[]::new));
      var parsed = RaftFrames.parse(AppendEntriesRequestProto.parser(), frame.slice(1));

      assertThat(parsed).as("round %d", round).isEqualTo(request.build());
      parsed.getEntriesList().stream()
          .map(entry -> LogStateMachine.committed(entry).entry())
          .filter(entry -> !entry.isEmpty())
          .forEach(entry -> assertThat(entry.array()).isSameAs(frame.array()));
    }
  }
}
