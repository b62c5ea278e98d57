package io.kaiku.streams.internal.peer;

import com.typesafe.config.ConfigException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.config.ApplicationClassLoader;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** Runs the start of a peer on a thread of its own, and explains why it failed. */
public final class Startup {
  private Startup() {}

  /**
   * Calls {@code start} and waits for it to return its stage.
   *
   * @return the stage of {@code start}, with every failure translated to a {@link KaikuException}
   */
  public static <T> CompletionStage<T> run(Supplier<CompletionStage<T>> start) {
    return CompletableFuture.supplyAsync(() -> checkAndStart(start), Startup::runOnNewThread)
        .join();
  }

  /**
   * Keeps the start off the caller's thread, which may belong to a container. Netty and
   * BouncyCastle leave thread-local values that would retain the application's class loader, and
   * Typesafe Config, Pekko and Kamon find their resources through the context class loader.
   */
  static void runOnNewThread(Runnable task) {
    Thread thread = Thread.ofPlatform().name("kaiku-start").unstarted(task);
    thread.setContextClassLoader(ApplicationClassLoader.get());
    thread.start();
  }

  private static <T> CompletionStage<T> checkAndStart(Supplier<CompletionStage<T>> start) {
    try {
      ClassPathChecks.checkSlf4j();
      ClassPathChecks.requireNetty();
      ClassPathChecks.requirePekko();
      return ApiFutures.translated(start.get(), Startup::explain);
    } catch (Exception | LinkageError e) { // Pekko throws undeclared checked exceptions.
      return CompletableFuture.failedFuture(explain(e));
    }
  }

  private static KaikuException explain(Throwable cause) {
    return switch (cause) {
      case KaikuException known -> known;
      case TransportException transport -> new KaikuException.ListenFailed(transport);
      case UnusableFileException file ->
          new KaikuException.Misconfigured(file.setting(), file.problem(), file.remedy());
      default -> ClassPathChecks.explain(cause).orElseGet(() -> unexplained(cause));
    };
  }

  private static KaikuException unexplained(Throwable cause) {
    return cause instanceof IllegalArgumentException || cause instanceof ConfigException
        ? new KaikuException.Misconfigured("config", cause)
        : new KaikuException.Misconfigured(
            "start", "the peer failed to start: " + cause, "see the cause's stack trace", cause);
  }
}
