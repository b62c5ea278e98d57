package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PathSearchTest {
  private final PathSearch search = new PathSearch();

  private static CircuitPath through(int first, int last) {
    return new CircuitPath(
        IntStream.of(100, first, last, 101)
            .mapToObj(i -> new Hop(SimPeer.numbered(i), "s" + i))
            .toList());
  }

  @Test
  void itSkipsPathsThatAreTriedWithdrawnOrKnownToEndShort() {
    assertThat(search.next(List.of(through(1, 3), through(2, 3)))).isEqualTo(through(1, 3));
    List<CircuitPath> changed = List.of(through(1, 3), through(1, 4), through(2, 4), through(2, 5));

    assertThat(search.next(changed)).isEqualTo(through(1, 4));
    search.onNotConnected(through(1, 4));
    assertThat(search.next(changed)).isEqualTo(through(2, 5));
    assertThat(search.next(changed)).isNull();
  }

  @Test
  void itEndsAlthoughNewPathsKeepAppearing() {
    assertThat(IntStream.range(2, 50).filter(i -> search.next(List.of(through(1, i))) != null))
        .hasSize(PathSearch.MAX_ATTEMPTS);
  }
}
