package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.cluster.Term;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

class OwnerStarterTest {
  interface Greeter {
    String greet();
  }

  record Reminder(String text) {}

  @Configuration
  static class Owners {
    final BlockingQueue<String> steps = new LinkedBlockingQueue<>();
    final CompletableFuture<Reminder> reminded = new CompletableFuture<>();

    @Bean
    TopicDefinition reminders() {
      return TopicDefinition.table("reminders");
    }

    @KaikuLeader("${job}")
    void lead(Term term) {
      steps.add("starts");
      term.awaitEnd();
      steps.add("stops");
    }

    @KaikuEntityFactory(idleTimeout = "1m")
    Greeter greeterOf(String name) {
      return () -> "hello, " + name;
    }

    @KaikuTimerListener("reminders")
    void remind(Scheduled<Reminder> timer) {
      reminded.complete(timer.value());
    }
  }

  @Test
  void annotatedMethodsRunUntilTheApplicationStops(@TempDir Path store) {
    Sources.application()
        .withPropertyValues(
            "job=report",
            "kaiku.bus.settings.durable.catalogue.enabled=on",
            "kaiku.bus.durable.directory=" + store)
        .withUserConfiguration(Owners.class)
        .run(
            context -> {
              var kaiku = context.getBean(KaikuTemplate.class);
              var owners = context.getBean(Owners.class);

              Wait.value(
                  kaiku
                      .timers("reminders", Reminder.class)
                      .schedule("1", Duration.ZERO, new Reminder("pay")));

              assertThat(Wait.value(owners.reminded)).isEqualTo(new Reminder("pay"));
              assertThat(kaiku.clientByKey(Greeter.class).apply("tea").greet())
                  .isEqualTo("hello, tea");
              Wait.until("it leads", () -> !owners.steps.isEmpty());
              context.close();
              assertThat(owners.steps).containsExactly("starts", "stops");
            });
  }

  static class LeaderWithText {
    @KaikuLeader("report")
    void lead(String text) {}
  }

  static class FactoryOfAClass {
    @KaikuEntityFactory
    Reminder create(String key) {
      return new Reminder(key);
    }
  }

  static class TwoScopes {
    @KaikuLeader(value = "report", decidedIn = "eu", eachSite = true)
    void lead() {}
  }

  @Test
  void aWrongDeclarationStopsTheStartWithItsCause() {
    Map.<Class<?>, String>of(
            LeaderWithText.class,
            "other parameters than a Term",
            FactoryOfAClass.class,
            "return the RPC interface",
            TwoScopes.class,
            "both decidedIn and eachSite")
        .forEach(
            (bean, cause) ->
                Sources.application()
                    .withBean(bean)
                    .run(
                        context ->
                            assertThat(context).getFailure().hasStackTraceContaining(cause)));
  }
}
