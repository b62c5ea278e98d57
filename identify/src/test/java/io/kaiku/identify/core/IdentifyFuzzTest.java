package io.kaiku.identify.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/**
 * Mutates a valid message. Each result must be rejected as malformed or decode within the limits.
 */
class IdentifyFuzzTest {
  private static final int ROUNDS = 20_000;

  private final IdentifyTestPeer remote = IdentifyTestPeer.number(2);

  @Test
  void mutatedMessagesAreRejectedOrDecodedWithinLimits() {
    var valid = IdentifyWriter.write(remote.message(1)).bytes().toArray();
    var machine = new Identify(IdentifyTestPeer.number(1).localMessage(Identify.ID, Identify.PUSH));
    var out = new Outbox<IdentifyRpc, Identify.Timer, IdentifyEvent>();
    var link =
        new PeerLink(Direction.INBOUND, Identify.ID, false, Multiaddr.of("/ip4/192.0.2.1/tcp/1"));
    machine.handle(new In.PeerUp<>(remote.id(), link), 0, out);
    int decoded = 0;
    for (int seed = 0; seed < ROUNDS; seed++) {
      var random = new SplittableRandom(seed);
      try {
        var reader = new IdentifyReader();
        reader.add(Bytes.wrap(mutate(valid, random)));
        var message = reader.result();
        assertBounded(message, seed);
        var push = new IdentifyRpc.Incoming(1, message, false);
        machine.handle(new In.Asked<>(remote.id(), seed, push), 10_000L * seed, out);
        out.drain(effect -> {});
        decoded++;
      } catch (MalformedException expected) {
        assertThat(expected.getMessage()).as("seed %d", seed).isNotBlank();
      }
    }
    assertThat(decoded).as("mutations that still decode").isBetween(100, ROUNDS - 100);
  }

  private static void assertBounded(IdentifyMessage message, int seed) {
    assertThat(message.listenAddresses().size()).as("seed %d", seed).isLessThanOrEqualTo(100);
    assertThat(message.protocols().size()).as("seed %d", seed).isLessThanOrEqualTo(1024);
    assertThat(message.protocols()).as("seed %d", seed).allMatch(id -> id.length() <= 256);
  }

  private static byte[] mutate(byte[] valid, RandomGenerator random) {
    return switch (random.nextInt(4)) {
      case 0 -> flipBits(valid, random);
      case 1 -> java.util.Arrays.copyOf(valid, random.nextInt(valid.length));
      case 2 -> repeatTail(valid, random);
      default -> randomBytes(random);
    };
  }

  private static byte[] flipBits(byte[] valid, RandomGenerator random) {
    var bytes = valid.clone();
    for (int i = 0; i <= random.nextInt(8); i++) {
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
    }
    return bytes;
  }

  /** Appends a copy of a random suffix. */
  private static byte[] repeatTail(byte[] valid, RandomGenerator random) {
    int from = random.nextInt(valid.length);
    var bytes = java.util.Arrays.copyOf(valid, 2 * valid.length - from);
    System.arraycopy(valid, from, bytes, valid.length, valid.length - from);
    return bytes;
  }

  private static byte[] randomBytes(RandomGenerator random) {
    var bytes = new byte[random.nextInt(9_000)];
    random.nextBytes(bytes);
    return bytes;
  }
}
