package io.kaiku.app.perf;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class PerfProtocolTest {
  private static final long SIZE = (1 << 20) + 17;

  @Test
  void transfersAndCountsBytesInBothDirections() throws InterruptedException {
    var served = new LinkedBlockingQueue<Long>();
    try (Peer server = PerfPeers.listening();
        Peer client = PerfPeers.listening()) {
      PerfProtocol.serve(server, served::add);
      var remote = Wait.value(client.connect(PerfPeers.address(server)));
      var substream = Wait.value(client.open(remote, PerfProtocol.PROTOCOL));
      assertThat(PerfProtocol.run(substream, SIZE, 3 * SIZE)).isPositive();
      assertThat(served.poll(30, TimeUnit.SECONDS)).isEqualTo(SIZE);
    }
  }
}
