package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SimPeer;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Test;

class NetworkSizeEstimatorTest {
  private static final int K = 20;
  private static final int PEERS = 5_000;

  private final List<Contact> all =
      IntStream.range(0, PEERS)
          .mapToObj(number -> new Contact(SimPeer.numbered(number), List.of()))
          .toList();
  private final NetworkSizeEstimator estimator = new NetworkSizeEstimator(K);

  private List<Contact> neighbours(Contact peer) {
    return all.stream()
        .sorted(Comparator.comparingDouble(other -> peer.key().distance(other.key())))
        .limit(K + 1)
        .toList();
  }

  @Test
  void estimatesTheSizeDespiteSomeFalseSamples() {
    assertThat(estimator.estimate()).isZero();
    for (int i = 0; i < 40; i++) {
      estimator.addSample(
          all.get(i), i % 5 == 0 ? neighbours(all.get(i + 1)) : neighbours(all.get(i)));
    }
    assertThat(estimator.estimate()).isCloseTo(PEERS, Percentage.withPercentage(20));
  }

  @Test
  void ignoresAPeerThatReturnsOnlyItself() {
    estimator.addSample(all.getFirst(), List.of(all.getFirst()));
    assertThat(estimator.estimate()).isZero();
  }
}
