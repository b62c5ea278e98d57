package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.LeakRecorder;
import io.kaiku.netty.testing.TransportHost;
import io.netty.buffer.ByteBufAllocator;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Opening and closing many connections leaks no permits, file descriptors or buffers. */
@Isolated("counts the open files of the process, and leaks a buffer on purpose")
class ConnectionChurnTest {
  private static final int BATCH = 50;
  private static final Multiaddr TCP = Multiaddr.of("/ip4/127.0.0.1/tcp/0");
  private static final Multiaddr QUIC = Multiaddr.of("/ip4/127.0.0.1/udp/0/quic-v1");

  private NettyTransports netty;

  @BeforeEach
  void start() {
    netty =
        NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterEach
  void stop() {
    Wait.value(netty.close());
  }

  @Test
  void aThousandConnectionsOverTcp() {
    churn(this::tcp, TCP, 1_000);
  }

  @Test
  @Tag("long")
  void tenThousandConnectionsOverTcp() {
    churn(this::tcp, TCP, 10_000);
  }

  @Test
  void twoHundredConnectionsOverQuic() {
    churn(identity -> netty.quic(identity, ""), QUIC, 200);
  }

  @Test
  @Tag("long")
  void twoThousandConnectionsOverQuic() {
    churn(identity -> netty.quic(identity, ""), QUIC, 2_000);
  }

  @Test
  void fiveHundredCancelledDialsOverQuic() {
    cancelQuicDials(500);
  }

  @Test
  @Tag("long")
  void tenThousandCancelledDialsOverQuic() {
    cancelQuicDials(10_000);
  }

  private Transport tcp(Identity identity) {
    return netty.tcp(identity, "", List::of);
  }

  private void cancelQuicDials(int dials) {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, identity -> netty.quic(identity, ""));
        TransportHost dialer = new TransportHost(2, identity -> netty.quic(identity, ""))) {
      Listener at =
          listener.listen(QUIC, gate, connection -> connection.accept(listener.handler()));
      Multiaddr address = at.addresses().getFirst();
      int before = openFiles();
      for (int i = 0; i < dials; i++) {
        PendingDial dial = dialer.transport().dial(Dial.to(address));
        var unused = dial.connection().thenAccept(made -> made.close(ErrorCode.NO_ERROR, "next"));
        if (i % 100 == 0) {
          Wait.value(dial.connection());
        }
        dial.cancel(); // the dial may already have succeeded
      }
      Wait.until("all permits are released", gate::allReleased);
      Wait.until("all files are closed", () -> openFiles() <= before);
    }
    assertThat(LeakRecorder.leaks()).isEmpty();
  }

  @Test
  void twoThousandConnectionsInMemory() {
    churn(identity -> netty.memory(identity, ""), Multiaddr.of("/memory/0"), 2_000);
  }

  @Test
  void leakDetectionWorks() {
    assertThat(ByteBufAllocator.DEFAULT.ioBuffer(16).writeByte(1).isReadable()).isTrue();
    Wait.until("the leak is detected", () -> !LeakRecorder.leaks().isEmpty());
    LeakRecorder.leaks().clear();
  }

  private static void churn(
      Function<Identity, Transport> transports, Multiaddr anyAddress, int connections) {
    CountingGate gate = new CountingGate();
    try (TransportHost listener = new TransportHost(1, transports);
        TransportHost dialer = new TransportHost(2, transports)) {
      Listener at =
          listener.listen(anyAddress, gate, connection -> connection.accept(listener.handler()));
      batch(dialer, at, listener);
      int before = openFiles();
      for (int i = 1; i < connections / BATCH; i++) {
        batch(dialer, at, listener);
      }
      Wait.until("all permits are released", gate::allReleased);
      Wait.until("all files are closed", () -> openFiles() <= before);
      assertThat(gate.admitted()).isEqualTo(connections);
    }
    assertThat(LeakRecorder.leaks()).isEmpty();
  }

  /**
   * Opens a batch of connections. The dialer closes half of them, and the listener the other half.
   */
  private static void batch(TransportHost dialer, Listener at, TransportHost listener) {
    Multiaddr address = at.addresses().getFirst();
    List<CompletionStage<Connection>> dials = new ArrayList<>();
    for (int i = 0; i < BATCH; i++) {
      dials.add(
          dialer.transport().dial(Dial.to(address).expecting(listener.peerId())).connection());
    }
    List<Connection> local = dials.stream().map(Wait::value).toList();
    local.forEach(connection -> connection.accept(dialer.handler()));
    Substream substream = Wait.value(local.getFirst().open(List.of(TransportHost.ECHO)));
    HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
    ChunkPublisher.random(1, 100_000, 10_000).subscribe(substream.outbound());
    assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(1, 100_000, 10_000));
    for (int i = 0; i < BATCH; i++) {
      Connection remote = listener.nextInbound();
      (i % 2 == 0 ? local.get(i) : remote).close(ErrorCode.NO_ERROR, "next");
    }
    local.forEach(connection -> connection.close(ErrorCode.NO_ERROR, "next"));
    local.forEach(connection -> Wait.value(connection.closed()));
  }

  /** Returns the number of open files of this process, or 0 if the system has no /proc. */
  private static int openFiles() {
    String[] open = new File("/proc/self/fd").list();
    return open == null ? 0 : open.length;
  }
}
