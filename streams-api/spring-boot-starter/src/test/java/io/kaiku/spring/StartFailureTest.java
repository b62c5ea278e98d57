package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.Event;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.rpc.Request;
import io.kaiku.testkit.KaikuExtension;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.scheduling.annotation.Async;

/** Checks that a mistake in a handler or a property fails the start, and what Boot then reports. */
@ExtendWith(KaikuExtension.class)
class StartFailureTest {
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
          .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"))
          .withPropertyValues("kaiku.bus.listen=/memory/0");

  static class TwoParameters {
    @KaikuListener(topic = "orders")
    void bill(String order, int attempt) {}
  }

  static class TakesEvent {
    @KaikuListener(topic = "orders")
    void bill(Event<String> order) {}
  }

  static class TakesRequest {
    @KaikuListener(topic = "orders")
    void bill(Request<String> order) {}
  }

  static class TakesWildcard {
    @KaikuListener(topic = "orders")
    void bill(Message<?> order) {}
  }

  static class ReturnsStage {
    @KaikuListener(topic = "orders")
    CompletionStage<String> bill(String order) {
      return CompletableFuture.completedStage(order);
    }
  }

  static class NoConcurrency {
    @KaikuListener(topic = "orders", concurrency = 0)
    void bill(String order) {}
  }

  static class InvalidStart {
    @KaikuDurableListener(topic = "orders", subscription = "billing", start = "yesterday")
    void bill(String order) {}
  }

  static class InvalidBackoff {
    @KaikuDurableListener(topic = "orders", subscription = "billing", backoff = "soon")
    void bill(String order) {}
  }

  static class Asynchronous {
    @Async
    @KaikuDurableListener(topic = "orders", subscription = "billing")
    void bill(String order) {}
  }

  static class SharedSubscription {
    @KaikuDurableListener(topic = "orders", subscription = "billing")
    void bill(String order) {}

    @KaikuDurableListener(topic = "orders", subscription = "billing")
    void bill(Integer order) {}
  }

  static class NoDatabase {
    @KaikuDurableListener(topic = "orders", subscription = "billing", exactlyOnce = true)
    void bill(String order) {}
  }

  static class TakesNoDeadLetter {
    @KaikuDeadLetterListener(topic = "orders", subscription = "billing")
    void report(String order) {}
  }

  static class TakesMessage {
    @KaikuResponder("prices")
    String price(Message<String> sku) {
      return sku.value();
    }
  }

  static class ReturnsPublisher {
    @KaikuResponder("prices")
    Flow.Publisher<String> price(String sku) {
      return new SubmissionPublisher<>();
    }
  }

  static class InvalidSubject {
    @KaikuResponder("all prices")
    String price(String sku) {
      return sku;
    }
  }

  @KaikuService(serves = Runnable.class)
  static class NotImplemented {}

  @KaikuService(serves = Runnable.class)
  static class Job implements Runnable {
    @Override
    public void run() {}
  }

  static class OtherJob extends Job {}

  static Stream<Arguments> invalidHandlers() {
    return Stream.of(
        Arguments.of(TwoParameters.class, ".bill has 2 parameters", "exactly one"),
        Arguments.of(TakesEvent.class, ".bill cannot take", "bus.Message<T>"),
        Arguments.of(TakesRequest.class, ".bill cannot take", "bus.Message<T>"),
        Arguments.of(TakesWildcard.class, ".bill cannot take", "bus.Message<T>"),
        Arguments.of(ReturnsStage.class, ".bill returns a result", "return void"),
        Arguments.of(
            NoConcurrency.class, ".bill cannot be registered: the concurrency is 0", "1 to 4096"),
        Arguments.of(
            InvalidStart.class, ".bill cannot be registered: the start is", "beginning, now"),
        Arguments.of(InvalidBackoff.class, ".bill cannot be registered: the backoff is", "500ms"),
        Arguments.of(Asynchronous.class, ".bill is @Async", "remove @Async"),
        Arguments.of(
            SharedSubscription.class,
            ".bill cannot be registered: another method",
            "a subscription of its own"),
        Arguments.of(
            TakesNoDeadLetter.class, ".report does not take a dead letter", "bus.DeadLetter"),
        Arguments.of(
            NoDatabase.class,
            ".bill cannot be registered: the application has no DataSource",
            "starter-jdbc"),
        Arguments.of(TakesMessage.class, ".price cannot take", "rpc.Request<T>"),
        Arguments.of(ReturnsPublisher.class, ".price returns Publisher", "the response itself"),
        Arguments.of(InvalidSubject.class, ".price cannot be registered", "letters"),
        Arguments.of(NotImplemented.class, " does not implement java.lang.Runnable", "implement"));
  }

  @ParameterizedTest
  @MethodSource("invalidHandlers")
  void anInvalidHandlerIsNamed(Class<?> bean, String problem, String remedy, EventBus bus) {
    assertReported(
        runner.withBean(EventBus.class, () -> bus).withBean(bean),
        bean.getName() + problem,
        remedy);
  }

  @Test
  void withoutSpringJdbcExactlyOnceNamesTheDependency(EventBus bus) {
    assertReported(
        runner
            .withClassLoader(
                new FilteredClassLoader(
                    "org.springframework.boot.health", "org.springframework.jdbc"))
            .withBean(EventBus.class, () -> bus)
            .withBean(NoDatabase.class),
        "exactlyOnce needs spring-jdbc",
        "starter-jdbc");
  }

  @Test
  void twoBeansCannotServeOneInterface(EventBus bus) {
    assertReported(
        runner
            .withBean(EventBus.class, () -> bus)
            .withBean("job", Job.class)
            .withBean("other", OtherJob.class),
        OtherJob.class.getName() + " and " + Job.class.getName() + " both serve",
        "one bean");
  }

  @ParameterizedTest
  @CsvSource({
    "kaiku.seeds[0]=/memory/1, kaiku.seeds[0] has no effect, kaiku.bus.seeds[0]",
    "kaiku.data-centre=eu, kaiku.data-centre has no effect, kaiku.bus.data-centre",
    "kaiku.services.timeout=1s, has no effect, kaiku.bus.settings.services.timeout",
    "kaiku.bus.durable.keep=orders, no place to store them, data directory",
    "kaiku.bus.durable.keepers.eu=nobody, keepers.eu: not a peer id, correct",
    "kaiku.bus.durable.outbox=orders, no DataSource, starter-jdbc",
    "kaiku.proxy=socks5://127.0.0.1:1, kaiku.proxy has no effect, kaiku.bus.proxy",
    "kaiku.bus.proxy=socks5://127.0.0.1:1, with a proxy cannot listen on /memory/0, do not listen",
    "kaiku.bus.seeds=orders, \"orders\" is not a valid address, host:port",
    "kaiku.bus.settings.services.timout=1s, did you mean kaiku.services.timeout, correct"
  })
  void anInvalidPropertyIsNamed(String property, String problem, String remedy) {
    assertReported(runner.withPropertyValues(property), problem, remedy);
  }

  @Test
  void aSystemPropertyOfTheBusDoesNotMakeItsOtherPropertiesMisplaced() {
    var environment = new StandardEnvironment();
    TestPropertyValues.of("kaiku.bus.network=shop").applyTo(environment);

    TestPropertyValues.of("kaiku.bus.data-centre=eu")
        .applyToSystemProperties(
            () -> {
              ConfigFactory.invalidateCaches();
              assertThatCode(() -> MisplacedProperties.reject(environment))
                  .doesNotThrowAnyException();
            });
    ConfigFactory.invalidateCaches();
  }

  @Test
  void theVariablesOfKubernetesAndOfTheLibraryAreNotMisspelt() {
    Map<String, Object> variables = new HashMap<>();
    for (String name :
        List.of(
            "PORT",
            "SERVICE_HOST",
            "GATEWAY_PORT",
            "GATEWAY_PORT_4222_TCP_ADDR",
            "SEED_0_EXTERNAL_SERVICE_PORT_P2P",
            "OPEN",
            "JAVA_OPTS",
            "TRUST_HOME",
            "BUS_SEEDZ")) {
      variables.put("KAIKU_" + name, "1");
    }
    var environment = new StandardEnvironment();
    String source = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
    environment
        .getPropertySources()
        .replace(source, new SystemEnvironmentPropertySource(source, variables));

    assertThat(MisplacedProperties.reject(environment))
        .singleElement()
        .asString()
        .contains("[KAIKU_BUS_SEEDZ]");
  }

  @Test
  void anUnknownPropertyOfTheBusIsNamed() {
    runner
        .withPropertyValues("kaiku.bus.seed=/memory/1")
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining("kaiku.bus.seed"));
  }

  @Test
  void systemPropertiesAndTheApplicationsOwnPropertiesAreAccepted() {
    runner
        .withSystemProperties("kaiku.services.timeout=10s")
        .withPropertyValues("kaiku.version=1")
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void aFailedCallKeepsItsStackTrace() {
    var failure = new CallException(CallException.Code.NOT_FOUND, "no such article");

    assertThat(analyzer().analyze(failure)).isNull();
  }

  private static void assertReported(
      ApplicationContextRunner runner, String problem, String remedy) {
    runner.run(
        context -> {
          assertThat(context).hasFailed();
          FailureAnalysis report = analyzer().analyze(context.getStartupFailure());
          assertThat(report.getDescription())
              .contains(problem)
              .doesNotContain("; " + report.getAction());
          assertThat(report.getAction()).contains(remedy);
        });
  }

  /** Finds the analyzer as Boot does. Some of Boot's own cannot be created without a context. */
  private static FailureAnalyzer analyzer() {
    return SpringFactoriesLoader.forDefaultResourceLocation()
        .load(
            FailureAnalyzer.class,
            (SpringFactoriesLoader.FailureHandler) (type, name, failure) -> {})
        .stream()
        .filter(StartFailureAnalyzer.class::isInstance)
        .findFirst()
        .orElseThrow();
  }
}
