package io.kaiku.wire.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** An upgrade whose bytes are corrupted at any point must wait or throw {@link WireException}. */
class ConnectionUpgradeFuzzTest {
  private static final int CASES = 400;

  @Test
  void tamperedConnectionsFailOnlyWithWireException() {
    for (long seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
      UpgradeDriver listener =
          random.nextBoolean() ? UpgradeDriver.of(Role.RESPONDER, 2) : listenerWithoutEarlyMuxers();
      try {
        exchange(dialer, listener, random);
      } catch (WireException expectedFailure) {
        assertThat(expectedFailure.getMessage()).isNotBlank();
      } catch (RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
  }

  /** Exchanges flights, overwriting or inserting bytes in about one of four. */
  private static void exchange(
      UpgradeDriver dialer, UpgradeDriver listener, SplittableRandom random) throws WireException {
    while (!dialer.unsent.isEmpty() || !listener.unsent.isEmpty()) {
      deliver(tampered(dialer.takeUnsent(), random), listener, random);
      deliver(tampered(listener.takeUnsent(), random), dialer, random);
    }
  }

  private static void deliver(Bytes bytes, UpgradeDriver to, SplittableRandom random)
      throws WireException {
    for (int at = 0; at < bytes.size(); ) {
      int end = Math.min(bytes.size(), at + 1 + random.nextInt(100));
      to.receive(bytes.slice(at, end));
      at = end;
    }
  }

  private static Bytes tampered(Bytes bytes, SplittableRandom random) {
    if (bytes.isEmpty() || random.nextInt(4) != 0) {
      return bytes;
    }
    byte[] garbage = new byte[random.nextInt(100)];
    random.nextBytes(garbage);
    int at = random.nextInt(bytes.size());
    int resume = random.nextBoolean() ? at : Math.min(bytes.size(), at + garbage.length);
    return Bytes.join(bytes.slice(0, at), Bytes.wrap(garbage), bytes.slice(resume));
  }

  private static UpgradeDriver listenerWithoutEarlyMuxers() {
    NoEarlyMuxerProtocol noise =
        new NoEarlyMuxerProtocol(UpgradeDriver.noise(UpgradeDriver.identity(2)));
    ConnectionUpgrade.Offer config =
        new ConnectionUpgrade.Offer(List.of(noise), List.of(UpgradeDriver.YAMUX));
    return new UpgradeDriver(UpgradeDriver.identity(2), Role.RESPONDER, Optional.empty(), config);
  }
}
