package io.kaiku.overlay;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class EventSamplerTest {
  private long nowMs = 1_000_000;
  private final AtomicReference<PubSub.@Nullable Tracer> installed = new AtomicReference<>();
  private final EventSampler sampler;

  EventSamplerTest() throws MalformedException {
    var self = PeerId.parse("12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA");
    sampler = new EventSampler(self, () -> nowMs, installed::set);
  }

  @Test
  void isInstalledOnlyWhileThereIsAWatcherOrListener() {
    var listener = sampler.listen(trace -> {});
    assertThat(installed).hasValue(sampler);
    listener.close();
    assertThat(installed).hasNullValue();

    sampler.start(100);
    sampler.listen(trace -> {}).close();
    assertThat(installed).hasValue(sampler);
    sampler.stop();
    assertThat(installed).hasNullValue();
  }

  @Test
  void nothingIsTracedWithoutAWatcherOrListener() {
    assertThat(sampler.shouldTrace("orders", true)).isFalse();

    var listener = sampler.listen(trace -> {});
    assertThat(sampler.shouldTrace("orders", false)).isTrue();

    listener.close();
    assertThat(sampler.shouldTrace("orders", true)).isFalse();
  }

  @Test
  void busyTopicDoesNotHideAQuietOne() {
    sampler.start(100);
    assertThat(sampler.shouldTrace("busy", false)).isTrue();
    assertThat(sampler.shouldTrace("quiet", false)).as("within the same interval").isFalse();

    nowMs += 100;
    assertThat(sampler.shouldTrace("busy", false)).isFalse();
    assertThat(sampler.shouldTrace("quiet", false)).isTrue();

    nowMs += 900;
    assertThat(sampler.shouldTrace("busy", false)).as("after ten intervals").isTrue();
  }

  @Test
  void requestedTracesIgnoreTheIntervalButStatusReportsAreNeverTraced() {
    sampler.start(100);

    assertThat(sampler.shouldTrace("orders", true)).isTrue();
    assertThat(sampler.shouldTrace("orders", true)).isTrue();
    assertThat(sampler.shouldTrace(PubSub.OVERLAY_TOPIC, true)).isFalse();
  }
}
