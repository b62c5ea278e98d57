package io.kaiku.wire.noise;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.NoiseFixture.Endpoint;
import io.kaiku.wire.noise.NoiseFixture.ScriptedPeer;
import java.lang.management.ManagementFactory;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Mutated handshakes must fail only with {@link WireException}, and use a bounded amount of memory.
 */
class NoiseFuzzTest {
  private static final int CASES = 400;
  private static final long MAX_ALLOCATED = 1 << 20;

  private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** Loads classes and builds lookup tables, so that their allocations are not measured. */
  @BeforeAll
  static void warmUp() {
    for (long seed = 0; seed < 50; seed++) {
      mutatedHandshake(new SplittableRandom(seed));
      handshakeWithPayload(new SplittableRandom(seed));
    }
  }

  @Test
  void mutatedMessagesNeverSucceed() {
    for (long seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      check(seed, () -> mutatedHandshake(random));
    }
  }

  /**
   * Sends invalid payloads inside correctly encrypted messages, as only a handshake participant
   * can.
   */
  @Test
  void mutatedPayloadsFailOnlyWithWireException() {
    for (long seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      check(seed, () -> handshakeWithPayload(random));
    }
  }

  private void check(long seed, Runnable handshake) {
    long before = threads.getCurrentThreadAllocatedBytes();
    try {
      handshake.run();
    } catch (RuntimeException e) {
      throw new AssertionError("seed " + seed, e);
    }
    assertThat(threads.getCurrentThreadAllocatedBytes() - before)
        .as("bytes allocated, seed %d", seed)
        .isLessThan(MAX_ALLOCATED);
  }

  private static void mutatedHandshake(SplittableRandom random) {
    Endpoint initiator = new Endpoint(Role.INITIATOR);
    Endpoint responder = new Endpoint(Role.RESPONDER);
    int mutated = random.nextInt(NoiseXX.MESSAGES);
    try {
      for (int message = 0; message < NoiseXX.MESSAGES; message++) {
        Endpoint from = message % 2 == 0 ? initiator : responder;
        Endpoint to = message % 2 == 0 ? responder : initiator;
        Bytes bytes = from.takeUnsent();
        to.receive(message == mutated ? mutated(bytes, random) : bytes);
      }
    } catch (WireException expectedFailure) {
      assertThat(expectedFailure.getMessage()).isNotBlank();
    }
    // A side that received a mutated message, or a response to one, must not have succeeded.
    assertThat(responder.secured).isNull();
    assertThat(mutated == 2 || initiator.secured == null).isTrue();
  }

  private static void handshakeWithPayload(SplittableRandom random) {
    Role localRole = random.nextBoolean() ? Role.INITIATOR : Role.RESPONDER;
    try {
      NoiseFixture.handshakeWithPayload(localRole, Optional.empty(), peer -> payload(peer, random));
    } catch (WireException expectedFailure) {
      assertThat(expectedFailure.getMessage()).isNotBlank();
    }
  }

  private static Bytes payload(ScriptedPeer peer, SplittableRandom random) {
    Bytes good =
        peer.signedPayload(NoiseFixture.identity(9)).withMuxers(NoiseFixture.MUXERS).encode();
    return switch (random.nextInt(3)) {
      case 0 -> mutated(good, random);
      case 1 -> randomBytes(random.nextInt(12_000), random);
      default -> good.concat(randomBytes(random.nextInt(200), random));
    };
  }

  private static Bytes mutated(Bytes bytes, SplittableRandom random) {
    int at = random.nextInt(bytes.size());
    return switch (random.nextInt(4)) {
      case 0 -> bytes.slice(0, at);
      case 1 -> Bytes.join(bytes.slice(0, at), randomBytes(1 + at % 50, random), bytes.slice(at));
      default -> {
        byte[] copy = bytes.toArray();
        for (int i = at; i < bytes.size(); i += 1 + random.nextInt(bytes.size())) {
          copy[i] ^= (byte) (1 + random.nextInt(255));
        }
        yield Bytes.wrap(copy);
      }
    };
  }

  private static Bytes randomBytes(int size, SplittableRandom random) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }
}
