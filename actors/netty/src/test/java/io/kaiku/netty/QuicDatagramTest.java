package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.UdpProxy;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** QUIC datagrams over a path that loses and reorders packets. */
@ExtendWith(LeakRecorder.Check.class)
class QuicDatagramTest {
  /** The minimum IPv6 MTU (RFC 8200, 5), minus the IPv4 and UDP headers. */
  private static final int SMALL_MTU = 1_280 - 28;

  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final TransportHost listener = new TransportHost(1, identity -> netty.quic(identity, ""));
  private final TransportHost dialer = new TransportHost(2, identity -> netty.quic(identity, ""));
  private final UdpProxy proxy =
      new UdpProxy(listener.listen(Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1")));

  @AfterEach
  void stop() {
    dialer.close();
    listener.close();
    proxy.close();
    Wait.value(netty.close());
  }

  @Test
  void datagramsMayBeLostOrReorderedButNotDuplicated() {
    Connection connection = dial();
    Substream local = Wait.value(connection.open(List.of(TransportHost.KEEP)));
    Datagrams sending = local.datagrams().orElseThrow();
    List<Integer> arrived = new CopyOnWriteArrayList<>();
    Datagrams reader = listener.nextKept().datagrams().orElseThrow();
    reader.receive(data -> arrived.add(data.beInt(data.size() - 4)));
    proxy.limitPacketSize(SMALL_MTU);
    proxy.dropOneIn(10);
    proxy.reorderOneIn(7);
    for (int i = 0; i < 500; i++) {
      sending.send(numbered(i, sending.largest()), () -> {});
      if (i % 10 == 9) {
        Wait.value(connection.ping());
      }
    }
    assertThat(arrived).doesNotHaveDuplicates().hasSizeBetween(20, 499);
    assertThat(arrived).isNotEqualTo(arrived.stream().sorted().toList());
  }

  @Test
  void earlyDatagramsAreBufferedForTheReceiver() {
    Substream local = Wait.value(dial().open(List.of(TransportHost.KEEP)));
    Datagrams sending = local.datagrams().orElseThrow();
    for (int i = 0; i < 10; i++) {
      sending.send(numbered(i, 4), () -> {});
    }
    Wait.value(local.connection().ping());
    List<Bytes> arrived = new CopyOnWriteArrayList<>();
    listener.nextKept().datagrams().orElseThrow().receive(arrived::add);
    Wait.until("all datagrams have arrived", () -> arrived.size() == 10);
  }

  @Test
  void unsendableDatagramsAreReportedAsDropped() {
    Substream local = Wait.value(dial().open(List.of(TransportHost.KEEP)));
    Datagrams sending = local.datagrams().orElseThrow();
    proxy.cut();
    AtomicInteger dropped = new AtomicInteger();
    while (dropped.get() < 1_000) {
      sending.send(numbered(0, 1_000), dropped::incrementAndGet);
    }
    local.reset(ErrorCode.NO_ERROR);
    int before = dropped.get();
    Wait.until(
        "the reset substream drops datagrams",
        () -> {
          sending.send(numbered(0, 4), dropped::incrementAndGet);
          return dropped.get() > before;
        });
  }

  private Connection dial() {
    Dial dial = Dial.to(proxy.address()).expecting(listener.peerId());
    return Wait.value(dialer.transport().dial(dial).connection());
  }

  private static Bytes numbered(int number, int size) {
    byte[] data = new byte[size];
    Bytes.wrap(new byte[] {0, 0, (byte) (number >> 8), (byte) number}).copyTo(data, size - 4);
    return Bytes.wrap(data);
  }
}
