package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.Bytes;

/** Makes the reports of a client that does not encode its measurement as it should. */
public final class Forgery {
  private Forgery() {}

  /** Shards a vector that starts with these values and continues with zeros, with a real proof. */
  public static Prio3Histogram.Shares of(
      Prio3Histogram prio3, int length, Bytes nonce, Bytes random, long... values) {
    Field128[] measurement = Field128.zeros(length);
    for (int i = 0; i < values.length; i++) {
      measurement[i] = Field128.of(values[i]);
    }
    return prio3.shard(measurement, nonce, random);
  }
}
