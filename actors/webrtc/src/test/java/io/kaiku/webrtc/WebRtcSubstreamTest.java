package io.kaiku.webrtc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.SubstreamContract;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.TransportHost;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The substream contract, which moves 200 MiB. */
@Tag("long")
class WebRtcSubstreamTest extends WebRtcFixture implements SubstreamContract {
  /** SCTP has one window for all streams, so the others continue only after a reset. */
  @Test
  @Override
  public void aSlowReaderStallsOnlyItsWriter() {
    try (HostPair pair = pair()) {
      ChunkPublisher endless = new ChunkPublisher(() -> Bytes.wrap(new byte[10_000]));
      Substream stalled = pair.open(TransportHost.KEEP);
      Substream other = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(other.inbound());

      endless.subscribe(stalled.outbound());

      assertThat(Wait.value(stalled.closed()).code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      assertThat(incidents).containsKey("substream.stalled");
      ChunkPublisher.random(1, MIB, 20_000).subscribe(other.outbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(1, MIB, 20_000));
    }
  }
}
