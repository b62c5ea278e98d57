package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.telemetry.core.prio3.Field128;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/** One aggregator's sum of the valid reports of a period. */
final class ReportBatch {
  private final TaskParameters parameters;
  private Field128[] sum;
  private int size;
  private Bytes checksum = Bytes.wrap(new byte[32]);

  ReportBatch(TaskParameters parameters) {
    this.parameters = parameters;
    this.sum = Field128.zeros(parameters.buckets().size());
  }

  void add(SealedReport report, Field128[] outputShare) {
    sum = Field128.add(sum, outputShare);
    size++;
    checksum = Sha256.of(Bytes.join(checksum, report.nonce(), report.publicShare()));
  }

  int size() {
    return size;
  }

  /** Returns a hash chain over the reports, by which the aggregators compare their batches. */
  Bytes checksum() {
    return checksum;
  }

  /** Returns the sum with new noise. Only one such result may ever leave the aggregator. */
  Field128[] withNoise(RandomGenerator random) {
    DiscreteLaplace noise = parameters.noise();
    Field128[] noisy = new Field128[sum.length];
    Arrays.setAll(noisy, i -> sum[i].plus(Field128.of(noise.sample(random))));
    return noisy;
  }
}
