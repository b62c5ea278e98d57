package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.testkit.KaikuExtension;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

/** Checks that active observations do not change what the template's stages do. */
@ExtendWith(KaikuExtension.class)
class KaikuTemplateTest {
  private static KaikuTemplate observedTemplate(EventBus bus) {
    var registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(new DefaultMeterObservationHandler(new SimpleMeterRegistry()));
    var unused = bus.peer().runtime().observe(new MicrometerObserver(registry));
    return new KaikuTemplate(bus, new PayloadCodecs(new DefaultListableBeanFactory()));
  }

  @Test
  void cancellingARequestReachesItsResponder(EventBus bus) throws Exception {
    var started = new CompletableFuture<Void>();
    var cancelled = new CompletableFuture<String>();
    bus.requests("prices", Codec.utf8(), Codec.utf8())
        .respond(
            request -> {
              request.onCancelled(() -> cancelled.complete("cancelled"));
              started.complete(null);
              return cancelled.join();
            });
    var response =
        observedTemplate(bus)
            .request(
                "prices",
                "tea",
                String.class,
                CallOptions.defaults().withTimeout(Duration.ofDays(1)));
    started.get(1, TimeUnit.MINUTES);

    response.toCompletableFuture().cancel(false);

    assertThat(cancelled.get(1, TimeUnit.MINUTES)).isEqualTo("cancelled");
  }

  @Test
  void aPublishThatTheCallerIgnoresStaysUnobservedSoThatItsFailureIsLogged(EventBus bus) {
    Object published = observedTemplate(bus).publish("orders", "tea");

    assertThat(published)
        .isInstanceOfSatisfying(
            ObservedFuture.class, stage -> assertThat(stage.isObserved()).isFalse());
  }
}
