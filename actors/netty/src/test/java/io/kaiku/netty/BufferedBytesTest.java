package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.NettyConfigs;
import io.kaiku.netty.testing.TransportHost;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Buffered data is counted against the memory budget, and released however a substream ends. */
class BufferedBytesTest {
  private static final int CHUNK = 10_000;

  private NettyTransports netty;
  private HostPair pair;

  @BeforeEach
  void start() {
    start(TimeoutConfig.defaults());
  }

  private void start(TimeoutConfig timeouts) {
    netty =
        NettyTransports.start(
            NettyConfigs.with(timeouts), DnsConfig.defaults(), TransportObserver.NONE);
    pair = HostPair.of(identity -> netty.memory(identity, ""), Multiaddr.of("/memory/0"));
  }

  @AfterEach
  void stop() {
    pair.close();
    Wait.value(netty.close());
  }

  @Test
  void readingReleasesMemory() {
    assertThat(netty.bufferedBytes()).isZero();
    Substream local = pair.open(TransportHost.KEEP);
    ChunkPublisher.random(1, 20 * CHUNK, CHUNK).subscribe(local.outbound());
    Substream remote = pair.listener().nextKept();
    Wait.until("data is buffered", () -> netty.bufferedBytes() > 0);
    Wait.value(HashingSubscriber.all(remote.inbound()).hash());
    Wait.until("nothing is buffered", () -> netty.bufferedBytes() == 0);
  }

  /** A handler that only responds never reads its input. */
  @Test
  void unreadDataIsReleasedAfterBothSidesClose() {
    stop();
    // The timeout for unread data is also that of the negotiation, which must not expire.
    start(new TimeoutConfig(5_000, 10_000, 3_000, 2_000, 15_000));
    Substream local = pair.open(TransportHost.KEEP);
    ChunkPublisher.random(1, 20 * CHUNK, CHUNK).subscribe(local.outbound());
    Substream remote = pair.listener().nextKept();
    Wait.until("data is buffered", () -> netty.bufferedBytes() > 0);
    ChunkPublisher.of().subscribe(remote.outbound());
    assertThat(Wait.value(remote.closed()).finished()).isTrue();
    Wait.until("nothing is buffered", () -> netty.bufferedBytes() == 0);
    assertThat(Wait.failure(HashingSubscriber.all(remote.inbound()).hash()))
        .isInstanceOf(SubstreamResetException.class)
        .hasMessageContaining("not read within 3000 ms of closing");
  }

  @Test
  void resetReleasesMemory() {
    Substream local = stalled();
    local.reset(ErrorCode.NO_ERROR);
    Wait.until("nothing is buffered", () -> netty.bufferedBytes() == 0);
  }

  @Test
  void closingTheConnectionReleasesMemory() {
    stalled();
    pair.connection().close(ErrorCode.NO_ERROR, "the test is over");
    Wait.until("nothing is buffered", () -> netty.bufferedBytes() == 0);
  }

  private Substream stalled() {
    Substream local = pair.open(TransportHost.KEEP);
    new ChunkPublisher(() -> Bytes.wrap(new byte[CHUNK])).subscribe(local.outbound());
    Wait.until("a full window is buffered", () -> netty.bufferedBytes() >= 256 * 1024);
    return local;
  }
}
