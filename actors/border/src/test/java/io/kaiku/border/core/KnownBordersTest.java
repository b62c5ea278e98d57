package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class KnownBordersTest {
  @Test
  void aLostLinkIsDialedOftenOnlyWhileItsCircuitsCanResume() {
    PeerId border = SimPeer.numbered(1);
    var known = new KnownBorders(0);
    var route = new Route(List.of(new Hop(border, "us")), List.of(), List.of());
    known.update(List.of(route), List.of(), hop -> true, 0);
    assertThat(known.takeDue(peer -> true, any -> true, 0)).isEmpty();

    List<Long> dialsMs = new ArrayList<>();
    for (long nowMs = 0; nowMs < 60_000; nowMs += 50) {
      if (!known.takeDue(peer -> false, any -> true, nowMs).isEmpty()) {
        dialsMs.add(nowMs);
        known.onDialEnded(border, nowMs);
      }
    }

    assertThat(dialsMs).filteredOn(timeMs -> timeMs >= 5_000 && timeMs < 10_000).hasSize(10);
    assertThat(dialsMs).filteredOn(timeMs -> timeMs >= 30_000).hasSize(10);
  }
}
