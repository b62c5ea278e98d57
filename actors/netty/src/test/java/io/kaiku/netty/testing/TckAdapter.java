package io.kaiku.netty.testing;

import io.kaiku.harness.Wait;
import java.lang.annotation.Annotation;
import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Comparator;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.reactivestreams.Publisher;
import org.reactivestreams.tck.PublisherVerification;
import org.reactivestreams.tck.TestEnvironment;
import org.testng.annotations.AfterClass;
import org.testng.annotations.BeforeClass;
import org.testng.annotations.BeforeMethod;
import org.testng.annotations.Test;

/** Runs the TestNG tests of the Reactive Streams TCK as JUnit dynamic tests. */
public final class TckAdapter {
  private TckAdapter() {}

  /**
   * Returns one test per applicable rule. It omits the rules that the TCK cannot test, and those
   * for publishers with several subscribers.
   *
   * @param verification creates a new instance for each test
   */
  public static Stream<DynamicTest> rules(Supplier<?> verification) {
    return Arrays.stream(verification.get().getClass().getMethods())
        .filter(method -> method.isAnnotationPresent(Test.class))
        .filter(method -> !method.getName().startsWith("untested_"))
        .filter(method -> !method.getName().startsWith("optional_spec111_"))
        .sorted(Comparator.comparing(Method::getName))
        .map(rule -> DynamicTest.dynamicTest(rule.getName(), () -> run(verification.get(), rule)));
  }

  private static void run(Object verification, Method rule) throws Throwable {
    callAll(verification, BeforeClass.class);
    callAll(verification, BeforeMethod.class);
    try {
      if (rule.getName().startsWith("required_spec313_")) {
        dropsCancelledSubscriber((PublisherVerification<?>) verification);
      } else {
        rule.invoke(verification);
      }
    } catch (InvocationTargetException e) {
      throw e.getCause();
    } finally {
      callAll(verification, AfterClass.class);
    }
  }

  /** Tests rule 3.13. The TCK's own test allows only 100 ms for one collection of garbage. */
  private static <T> void dropsCancelledSubscriber(PublisherVerification<T> verification)
      throws Throwable {
    verification.activePublisherTest(
        3,
        false,
        publisher -> {
          var environment = new TestEnvironment(10_000);
          Reference<?> subscriber = subscribeAndCancel(environment, publisher);
          try {
            Wait.untilCollected("the cancelled subscriber", subscriber);
          } finally {
            Reference.reachabilityFence(publisher);
          }
          environment.verifyNoAsyncErrorsNoDelay();
        });
  }

  private static Reference<?> subscribeAndCancel(
      TestEnvironment environment, Publisher<?> publisher) throws InterruptedException {
    var subscriber = environment.newManualSubscriber(publisher);
    var unused = subscriber.requestNextElement();
    subscriber.cancel();
    return new WeakReference<>(subscriber);
  }

  private static void callAll(Object verification, Class<? extends Annotation> annotation)
      throws ReflectiveOperationException {
    for (Method method : verification.getClass().getMethods()) {
      if (method.isAnnotationPresent(annotation)) {
        method.invoke(verification);
      }
    }
  }
}
