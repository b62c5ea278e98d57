package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.PropertiesFile;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.utils.Utils;
import org.jspecify.annotations.Nullable;

/** One peer's connection to a Kafka cluster, and the threads that wait for it. Thread-safe. */
final class Cluster {
  /** The most requests that run at a time. Each has a thread, and may have a consumer. */
  private static final int MAX_REQUESTS = 16;

  /** An address that needs no name resolution, for a client that never connects. */
  private static final String NO_BROKER = "127.0.0.1:1";

  final KafkaClients clients;

  private final String servers;
  private final ExecutorService threads = Executors.newCachedThreadPool(Cluster::newThread);
  private final ThreadPoolExecutor requests =
      new ThreadPoolExecutor(
          MAX_REQUESTS,
          MAX_REQUESTS,
          1,
          TimeUnit.MINUTES,
          new LinkedBlockingQueue<>(),
          Cluster::newThread);
  private final Set<Runnable> aborts = ConcurrentHashMap.newKeySet();
  private final CountDownLatch closed = new CountDownLatch(1);
  private @Nullable Admin admin;
  private @Nullable Producer<byte[], byte[]> producer;

  /** Reads and checks the properties. The brokers need not exist yet. */
  Cluster(KafkaSettings settings) {
    Map<String, Object> given = new HashMap<>();
    String setting = settings.path() + ".properties-file";
    settings
        .cluster()
        .propertiesFile()
        .ifPresent(
            file -> read(file, setting).forEach((key, value) -> given.put(key.toString(), value)));
    if (!settings.cluster().bootstrapServers().isEmpty()) {
      given.put("bootstrap.servers", settings.cluster().bootstrapServers());
    }
    this.clients = KafkaClients.forTopics(setting, given);
    this.servers = clients.get("bootstrap.servers", "");
    for (String server : servers.split(",", -1)) {
      if (Utils.getHost(server.strip()) == null || Utils.getPort(server.strip()) == null) {
        throw new KaikuException.Misconfigured(
            settings.path() + ".bootstrap-servers",
            "\"" + server + "\" is not the address of a broker",
            "use HOST:PORT, and separate several by commas");
      }
    }
    // A consumer loads the key stores and the credentials, but connects only when it is used.
    close(clients.checked(() -> clients.consumer(Map.of("bootstrap.servers", NO_BROKER))));
    requests.allowCoreThreadTimeOut(true);
  }

  private static Properties read(Path file, String setting) {
    try {
      return PropertiesFile.read(Files.newInputStream(file));
    } catch (IOException | IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(
          setting, "cannot read " + file + ": " + Causes.reason(e), "correct the file", e);
    }
  }

  /**
   * Creates a platform thread, because Kafka's clients block in selectors. It has this module's
   * context class loader, through which the clients load their plug-ins.
   */
  private static Thread newThread(Runnable task) {
    Thread thread = Thread.ofPlatform().daemon().name("kaiku-kafka").unstarted(task);
    thread.setContextClassLoader(Cluster.class.getClassLoader());
    return thread;
  }

  synchronized Admin admin() {
    requireOpen();
    admin = admin == null ? clients.admin() : admin;
    return admin;
  }

  private synchronized Producer<byte[], byte[]> producer() {
    requireOpen();
    producer = producer == null ? clients.producer() : producer;
    return producer;
  }

  /**
   * Passes a record to the producer. If the producer throws, it is closed, and the next call
   * creates a new one.
   */
  Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
    Producer<byte[], byte[]> current = producer();
    try {
      return current.send(record, callback);
    } catch (KafkaException e) {
      synchronized (this) {
        producer = current.equals(producer) ? null : producer;
      }
      current.close(Duration.ZERO);
      throw e;
    }
  }

  /** Runs a task on a thread of its own, which is interrupted when the cluster is closed. */
  void start(Runnable task) {
    try {
      threads.execute(task);
    } catch (RejectedExecutionException e) {
      throw DurableFailure.stopped();
    }
  }

  /** Runs a request that blocks. Kafka's exceptions become {@link DurableFailure}s. */
  <R> CompletableFuture<R> call(Supplier<R> request) {
    var result = new CompletableFuture<R>();
    Runnable abort = () -> result.completeExceptionally(DurableFailure.stopped());
    aborts.add(abort);
    var unused = result.whenComplete((value, failure) -> aborts.remove(abort));
    try {
      requests.execute(() -> complete(result, request));
    } catch (RejectedExecutionException e) {
      abort.run();
    }
    return result;
  }

  private <R> void complete(CompletableFuture<R> result, Supplier<R> request) {
    try {
      result.complete(request.get());
    } catch (KafkaException e) {
      result.completeExceptionally(translate(e, DurableFailure.Kind.UNAVAILABLE));
    } catch (RuntimeException | Error e) {
      result.completeExceptionally(isClosed() ? DurableFailure.stopped() : e);
    }
  }

  /**
   * Converts a Kafka exception to a {@link DurableFailure}, and returns an existing one as it is.
   */
  DurableFailure translate(Throwable failure, DurableFailure.Kind kind) {
    if (failure instanceof DurableFailure known) {
      return known;
    } else if (isClosed() && kind == DurableFailure.Kind.UNAVAILABLE) {
      return DurableFailure.stopped();
    }
    return classify(failure, kind).causedBy(failure);
  }

  private DurableFailure classify(Throwable failure, DurableFailure.Kind kind) {
    Throwable cause = failure;
    while (!(cause instanceof ApiException) && cause.getCause() != null) {
      cause = cause.getCause();
    }
    String text = Causes.describe(cause);
    if (cause instanceof AuthenticationException || cause instanceof AuthorizationException) {
      return new DurableFailure(kind, "Kafka denies access: " + text, true);
    } else if (cause instanceof TimeoutException) {
      return new DurableFailure(kind, "Kafka at " + servers + " does not respond: " + text);
    }
    return cause instanceof ApiException && !(cause instanceof RetriableException)
        ? DurableFailure.refused(kind, "Kafka refuses: " + text)
        : new DurableFailure(kind, "Kafka at " + servers + " has failed: " + text);
  }

  /** Waits for a response, which Kafka's own timeouts bound, and throws its failure. */
  static <R> R await(Future<R> response) {
    try {
      return response.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof KafkaException cause ? cause : new KafkaException(e.getCause());
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  /** Waits before a further attempt, and throws if the cluster is closed in the meantime. */
  void pause(long millis) {
    try {
      if (closed.await(millis, TimeUnit.MILLISECONDS)) {
        throw DurableFailure.stopped();
      }
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  private boolean isClosed() {
    return closed.getCount() == 0;
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  /** Closes a consumer without waiting for its broker. */
  static void close(Consumer<?, ?> consumer) {
    close(consumer, Duration.ZERO);
  }

  static void close(Consumer<?, ?> consumer, Duration timeout) {
    boolean wasInterrupted = Thread.interrupted();
    try {
      consumer.close(CloseOptions.timeout(timeout));
    } catch (KafkaException e) {
      // The consumer has released its resources anyway, and its membership will time out.
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void requireOpen() {
    if (isClosed()) {
      throw DurableFailure.stopped();
    }
  }

  void close() {
    Admin lastAdmin;
    Producer<byte[], byte[]> lastProducer;
    synchronized (this) {
      closed.countDown();
      lastAdmin = admin;
      lastProducer = producer;
      admin = null;
      producer = null;
    }
    requests.shutdownNow();
    threads.shutdownNow();
    aborts.forEach(Runnable::run);
    if (lastProducer != null) {
      lastProducer.close(Duration.ZERO);
    }
    if (lastAdmin != null) {
      lastAdmin.close(Duration.ZERO);
    }
  }
}
