package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What connections hold is told, and given back whichever way it ends. */
class BufferedBytesTest {
  private static final int CHUNK = 10_000;

  private NettyTransports netty;
  private HostPair pair;

  @BeforeEach
  void start() {
    start(TimeoutConfig.defaults());
  }

  private void start(TimeoutConfig deadlines) {
    NettyConfig usual = NettyConfig.defaults();
    netty =
        NettyTransports.start(
            new NettyConfig(
                usual.security(),
                usual.threads(),
                usual.sockets(),
                deadlines,
                usual.substreams(),
                usual.yamux(),
                usual.webSocket()),
            DnsConfig.defaults(),
            TransportObserver.NONE);
    pair = HostPair.of(identity -> netty.memory(identity, ""), Multiaddr.of("/memory/0"));
  }

  @AfterEach
  void stop() {
    pair.close();
    Wait.value(netty.close());
  }

  @Test
  void nothingIsHeldOfWhatIsRead() {
    assertThat(netty.bufferedBytes()).isZero();
    Substream here = pair.open(TransportHost.KEEP);
    ChunkPublisher.random(1, 20 * CHUNK, CHUNK).subscribe(here.outbound());
    Substream there = pair.listener().nextKept();
    Wait.until("something is held", () -> netty.bufferedBytes() > 0);
    Wait.value(HashingSubscriber.all(there.inbound()).end());
    Wait.until("nothing is held", () -> netty.bufferedBytes() == 0);
  }

  /** Whoever only answers leaves unread what he was sent. */
  @Test
  void whatNobodyReadsIsGivenBackAfterTheEndOfBothSides() {
    stop();
    start(new TimeoutConfig(5_000, 10_000, 100, 2_000, 15_000));
    Substream here = pair.open(TransportHost.KEEP);
    ChunkPublisher.random(1, 20 * CHUNK, CHUNK).subscribe(here.outbound());
    Substream there = pair.listener().nextKept();
    Wait.until("something is held", () -> netty.bufferedBytes() > 0);
    ChunkPublisher.of().subscribe(there.outbound());
    assertThat(Wait.value(there.closed()).finished()).isTrue();
    Wait.until("nothing is held", () -> netty.bufferedBytes() == 0);
    assertThat(Wait.failure(HashingSubscriber.all(there.inbound()).end()))
        .isInstanceOf(SubstreamResetException.class)
        .hasMessageContaining("nobody read it within 100 ms of its end");
  }

  @Test
  void aResetGivesBack() {
    Substream here = stalled();
    here.reset(ErrorCode.NO_ERROR);
    Wait.until("nothing is held", () -> netty.bufferedBytes() == 0);
  }

  @Test
  void theEndOfAConnectionGivesBack() {
    stalled();
    pair.connection().close(ErrorCode.NO_ERROR, "the test is over");
    Wait.until("nothing is held", () -> netty.bufferedBytes() == 0);
  }

  private Substream stalled() {
    Substream here = pair.open(TransportHost.KEEP);
    new ChunkPublisher(() -> Bytes.wrap(new byte[CHUNK])).subscribe(here.outbound());
    Wait.until("a window is held", () -> netty.bufferedBytes() >= 256 * 1024);
    return here;
  }
}
