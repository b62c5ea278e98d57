package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.node.protocol.ProtocolContext;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SubstreamTransportTest {
  @Test
  void replicatesBetweenRealPeersAndRejectsOthers(@TempDir Path root) {
    try (var network = new LoopbackKeepers()) {
      List<TestKeeper> keepers = network.startGroup(root);
      byte[] largest = new byte[GroupLog.MAX_ENTRY_BYTES];
      new SplittableRandom(1).nextBytes(largest);
      long index = TestKeeper.commit(keepers, Bytes.wrap(largest));
      for (TestKeeper keeper : keepers) {
        keeper.awaitEntry(index);
        assertThat(keeper.entries).containsEntry(index, Bytes.wrap(largest));
      }

      TestKeeper leader = TestKeeper.leaderOf(keepers);
      ProtocolContext stranger = network.startPeer();
      try (var transport =
          new SubstreamTransport(stranger.swarm(), stranger.tools(), member -> null)) {
        List<Bytes> unknown = List.of(Bytes.utf8("?"));
        assertThat(Wait.failure(transport.call(leader.id, unknown)))
            .hasMessageContaining(ErrorCode.GATED.name());
        leader.log.allow(Set.of(stranger.localPeer()));
        List<Bytes> tooLong = List.of(Bytes.wrap(new byte[RaftFrames.MAX_REQUEST_BYTES + 1]));
        assertThat(Wait.failure(transport.call(leader.id, tooLong)))
            .hasMessageContaining(ErrorCode.PROTOCOL_VIOLATION.name());
        assertThat(Wait.value(transport.call(leader.id, unknown)))
            .isEqualTo(RaftFrames.refusal("the kind of the request is unknown"));
      }

      Wait.value(network.peerOf(leader).stop());
      List<TestKeeper> others = keepers.stream().filter(keeper -> !keeper.equals(leader)).toList();
      assertThat(TestKeeper.commit(others, Bytes.utf8("later"))).isGreaterThan(index);
    }
  }
}
