package io.kaiku.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class SeriesTest {
  private static final String NAME = "test.series";

  @Test
  void aLateExporterGetsTheWholeCountOnceBesideOneThatRefuses() {
    var refusing = new Exporter(true, new AtomicLong());
    var late = new Exporter(false, new AtomicLong());
    Runnable detachRefusing = Series.exportTo(refusing);
    counter().record(2);

    Runnable detachLate = Series.exportTo(late);
    counter().record(3);
    detachRefusing.run();
    detachLate.run();
    counter().remove();

    assertThat(late.count).hasValue(5);
  }

  private static Series counter() {
    return Series.register(Series.Kind.COUNTER, NAME, Series.Unit.NONE, Map.of(), null);
  }

  private record Exporter(boolean refuses, AtomicLong count)
      implements MetricExporter, MetricExporter.Instrument {
    @Override
    public boolean accepts(Series series) {
      return series.name().equals(NAME);
    }

    @Override
    public Instrument add(Series series) {
      if (refuses) {
        throw new IllegalArgumentException("a planted fault");
      }
      return this;
    }

    @Override
    public void record(long amount) {
      count.addAndGet(amount);
    }

    @Override
    public void remove() {}
  }
}
