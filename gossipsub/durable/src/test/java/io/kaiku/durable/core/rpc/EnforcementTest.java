package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.EventStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EnforcementTest {
  @Test
  void theLargestReportIsDecodedAndFitsTheUnknownFieldsOfEarlierReleases()
      throws MalformedException {
    List<PeerId> peers =
        IntStream.range(0, Enforcement.MAX_FORMER_PUBLISHERS).mapToObj(SimPeer::numbered).toList();
    var report = new Enforcement(true, Enforcement.digestOf(peers), peers, true);
    var sent =
        new Envelope(
            "orders",
            new DurableMessage.Description(
                1,
                2,
                null,
                3,
                Bytes.wrap(new byte[EventStore.ID_BYTES]),
                null,
                report,
                null,
                List.of()));

    assertThat(Envelope.decode(sent.encode())).isEqualTo(sent);
    int longestPeerIdBytes = 44;
    assertThat(
            sent.encode().size()
                + peers.size() * (longestPeerIdBytes - peers.getFirst().bytes().size()))
        .isLessThan(4 << 10);
  }
}
