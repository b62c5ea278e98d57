package io.kaiku.webrtc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Listener;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.webrtc.core.IceChecks;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Sends valid checks and ClientHellos from ever new ports, as a forger of addresses would. */
@Tag("long")
class StunFloodTest extends WebRtcFixture {
  private static final int SOCKETS_PER_ROUND = 5_000;
  private static final int CHECKS_PER_SOCKET = 8;

  @Test
  void aFloodTakesConstantMemoryAndLittleTime() throws IOException {
    CountingGate gate = new CountingGate();
    try (TransportHost server = new TransportHost(1, transports());
        TransportHost client = new TransportHost(2, transports())) {
      Listener listener = server.listen(anyAddress(), gate, next -> next.accept(server.handler()));
      Connection established = client.dial(listener, server.peerId());
      flood(listener, 0);
      long heapBefore = heapUsed();
      Map<Long, Long> cpuBefore = cpuNanosByThread();

      flood(listener, 1);
      flood(listener, 2);

      // Threads of earlier tests may end meanwhile, so each thread is compared with itself.
      double cpuSeconds =
          cpuNanosByThread().entrySet().stream()
                  .mapToLong(
                      thread ->
                          Math.max(
                              0, thread.getValue() - cpuBefore.getOrDefault(thread.getKey(), 0L)))
                  .sum()
              / 1e9;
      double rate = 2.0 * SOCKETS_PER_ROUND * CHECKS_PER_SOCKET / cpuSeconds;
      long growth = heapUsed() - heapBefore;
      System.out.printf(Locale.ROOT, "%.0f checks per CPU second, heap %+d bytes%n", rate, growth);
      assertThat(growth).isLessThan(512 * 1024);
      assertThat(rate).as("checks per second of the event loops' CPU time").isGreaterThan(10_000);
      assertThat(gate.admitted()).isOne();
      WebRtcHostileTest.assertEchoes(established);
      WebRtcHostileTest.assertEchoes(client.dial(listener, server.peerId()));
    }
  }

  private static void flood(Listener listener, int round) throws IOException {
    Bytes fragment =
        Bytes.fromHex("16fefd0000000000000000000d" + "01000fff0000000000000001" + "fe");
    for (int i = 0; i < SOCKETS_PER_ROUND; i++) {
      Bytes check = IceChecks.request(IceChecks.V1 + round + "/" + i + "x".repeat(200));
      try (RawClient forger = new RawClient(listener)) {
        forger.send(fragment);
        for (int n = 1; n < CHECKS_PER_SOCKET; n++) {
          forger.send(check);
        }
        forger.send(RawClient.hello(Bytes.EMPTY));
        forger.send(check);
        for (int n = 0; n <= CHECKS_PER_SOCKET; n++) {
          forger.receive();
        }
      }
    }
  }

  private static Map<Long, Long> cpuNanosByThread() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("kaiku-"))
        .map(Thread::threadId)
        .collect(Collectors.toMap(id -> id, ManagementFactory.getThreadMXBean()::getThreadCpuTime));
  }

  private static long heapUsed() {
    ManagementFactory.getMemoryMXBean().gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }
}
