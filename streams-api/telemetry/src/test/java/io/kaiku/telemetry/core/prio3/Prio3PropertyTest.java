package io.kaiku.telemetry.core.prio3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.telemetry.core.prio3.Prio3Histogram.Shares;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class Prio3PropertyTest {
  private final SplittableRandom random = new SplittableRandom(1);
  private final Bytes context = bytes(32);
  private final Bytes verifyKey = bytes(32);
  private final Bytes nonce = bytes(16);

  @Test
  void validMeasurementsOfAnyLengthAddUpToTheirBucket() throws MalformedException {
    for (int length : new int[] {2, 3, 4, 7, 8, 15, 16, 31, 32, 33, 64, 105, 106, 255, 256}) {
      var prio3 = new Prio3Histogram(length, context);
      for (int bucket : new int[] {0, random.nextInt(length), length - 1}) {
        Field128[] expected = Field128.zeros(length);
        expected[bucket] = Field128.ONE;
        assertThat(verify(prio3, prio3.shard(bucket, nonce, bytes(128)))).isEqualTo(expected);
      }
    }
  }

  @Test
  void anyOtherVectorIsRejected() {
    var prio3 = new Prio3Histogram(10, context);
    for (long[] values : new long[][] {{}, {2}, {1, 1}, {2, -1}, {1_000, -999}, {1, 1, -1}}) {
      Shares forged = Forgery.of(prio3, 10, nonce, bytes(128), values);
      assertThatThrownBy(() -> verify(prio3, forged)).hasMessage("the proof is invalid");
    }
  }

  @Test
  void aChangeOfAnyByteIsRejected() {
    var prio3 = new Prio3Histogram(3, context);
    Shares valid = prio3.shard(1, nonce, bytes(128));
    Bytes all = valid.publicShare().concat(valid.inputShares().get(1), valid.inputShares().get(0));
    for (int i = 0; i < all.size(); i++) {
      byte[] copy = all.toArray();
      copy[i] ^= (byte) (1 << random.nextInt(8));
      Bytes changed = Bytes.wrap(copy);
      var shares =
          new Shares(changed.slice(0, 64), List.of(changed.slice(128), changed.slice(64, 128)));
      assertThatThrownBy(() -> verify(prio3, shares), "byte %d", i)
          .isInstanceOf(MalformedException.class);
    }
  }

  @Test
  void aReportOfAnotherContextIsRejected() {
    Shares shares = new Prio3Histogram(4, bytes(32)).shard(1, nonce, bytes(128));
    assertThatThrownBy(() -> verify(new Prio3Histogram(4, context), shares))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void aTestPointOnAWireIsRefused() {
    var proof = new HistogramProof(4, 2, 2);
    Field128[] queryRand = {Field128.ONE, Field128.ONE, Field128.rootOfUnity(4)};
    assertThatThrownBy(
            () ->
                proof.query(
                    Field128.zeros(4),
                    Field128.zeros(proof.proofLength()),
                    queryRand,
                    Field128.zeros(2)))
        .hasMessageContaining("would reveal");
  }

  private Field128[] verify(Prio3Histogram prio3, Shares shares) throws MalformedException {
    var leader =
        prio3.verifyInit(verifyKey, 0, nonce, shares.publicShare(), shares.inputShares().get(0));
    var helper =
        prio3.verifyInit(verifyKey, 1, nonce, shares.publicShare(), shares.inputShares().get(1));
    Bytes message = prio3.verifierMessage(List.of(leader.verifierShare(), helper.verifierShare()));
    return Field128.add(leader.finish(message), helper.finish(message));
  }

  private Bytes bytes(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }
}
