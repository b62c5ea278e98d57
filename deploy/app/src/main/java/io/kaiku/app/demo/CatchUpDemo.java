package io.kaiku.app.demo;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.ChildProcess;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Kills the consumer of a named subscription while events are published, restarts it, and checks
 * that it receives them all. This process keeps the topic and publishes the numbers from 0 on. The
 * keeper and the consumer join the network of the other peers, so that its web console shows them.
 */
final class CatchUpDemo implements AutoCloseable {
  static final String TOPIC = "payments";
  static final String SUBSCRIPTION = "audit";
  private static final String DATA_CENTRE = "eu";

  /** About how long it takes. The leases of the killed consumer account for 10 s of that. */
  static final long SECONDS = 15;

  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final int CUSTOMERS = 20;
  private static final int EVENTS_BEFORE_KILL = 100;
  static final int EVENTS_WHILE_DOWN = 150;

  /** How long each step may take before the demo fails. */
  private static final long STEP_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(90);

  private final Peer keeper;
  private final DurableTopic<Bytes> topic;
  private final BitSet received = new BitSet();
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private @Nullable Process consumer;
  private String phase = "is starting";
  private boolean isStarting = true;
  private boolean closed;
  private int stored;
  private int deliveries;

  /** The events that the consumer had received when it was last started. */
  private int receivedAtStart;

  /** Starts the keeper, and runs the demo in the background. */
  CatchUpDemo(Path store, String seed) {
    Logging.initialize();
    Logging.setLevel("io.kaiku", "ERROR"); // Losing the consumer is intended.
    keeper =
        Peer.builder()
            .listen(CommandPeer.LOOPBACK)
            .seeds(seed)
            .name("keeper")
            .dataCentre(DATA_CENTRE)
            .keepOrdered(TOPIC)
            .keepOrdered()
            .config(ConfigFactory.parseMap(Map.of("kaiku.durable.directory", store.toString())))
            .startBlocking();
    topic = EventBus.of(keeper).topic(TOPIC, Codec.bytes()).durable();
    var unused = topic.consumer(FailingHandler.SUBSCRIPTION).start(new FailingHandler());
    Thread.ofPlatform().daemon().name("demo-catch-up").start(this::run);
  }

  private void run() {
    try {
      Thread reader = startConsumer();
      repeatUntil(this::publish, () -> deliveries > 0);
      setPhase("is running");
      repeatUntil(this::publish, () -> deliveries >= EVENTS_BEFORE_KILL);
      killConsumer();
      reader.join();
      int before = deliveries;
      int restartAt = stored + EVENTS_WHILE_DOWN;
      repeatUntil(this::publish, () -> stored >= restartAt);
      var unused = startConsumer();
      setPhase("was restarted, and waits for the killed one's leases to end");
      repeatUntil(this::publish, () -> deliveries > before);
      setPhase("is catching up");
      repeatUntil(() -> {}, () -> missed() == 0);
      setPhase("was killed and restarted, and has caught up");
      finished.complete(null);
    } catch (TimeoutException e) {
      setPhase("has stalled");
      finished.complete(null); // The summary counts what it lacks as missed.
    } catch (IOException | InterruptedException | RuntimeException e) {
      finished.completeExceptionally(e);
    }
  }

  private void repeatUntil(Runnable step, BooleanSupplier condition) throws TimeoutException {
    long startNanos = System.nanoTime();
    while (!holds(condition)) {
      if (System.nanoTime() - startNanos > STEP_TIMEOUT_NANOS) {
        throw new TimeoutException();
      }
      step.run();
      LockSupport.parkNanos(INTERVAL_NANOS);
    }
  }

  private synchronized boolean holds(BooleanSupplier condition) {
    return condition.getAsBoolean();
  }

  private void publish() {
    var unused =
        ApiStages.join(
            topic.publish(
                Bytes.utf8(String.valueOf(stored)), Meta.key("customer-" + stored % CUSTOMERS)));
    synchronized (this) {
      stored++;
    }
  }

  /** Starts a consumer, and returns the thread that reads its output. */
  private synchronized Thread startConsumer() throws IOException {
    if (closed) {
      throw new IOException("the demo has ended");
    }
    var arguments =
        List.of(
            "demo-consumer",
            "--name",
            SUBSCRIPTION,
            "--data-centre",
            DATA_CENTRE,
            "--seed",
            keeper.addresses().getFirst().toString());
    Process process =
        new ChildProcess(
                new ProcessBuilder(ChildJvm.command(DemoPeer.JVM_OPTIONS, arguments))
                    .redirectError(ProcessBuilder.Redirect.INHERIT))
            .process();
    consumer = process;
    isStarting = true;
    receivedAtStart = received.cardinality();
    return Thread.ofPlatform()
        .daemon()
        .name("demo-consumer")
        .start(() -> process.inputReader(StandardCharsets.UTF_8).lines().forEach(this::onPrinted));
  }

  /** Sends SIGKILL. Unlike the method of {@link Process}, this lets the reader empty the pipe. */
  private synchronized void killConsumer() {
    if (consumer != null) {
      consumer.toHandle().destroyForcibly();
      consumer.onExit().join();
    }
    phase = "was killed with SIGKILL";
  }

  private synchronized void onPrinted(String line) {
    isStarting &= !line.equals(DemoConsumerCommand.STARTED);
    // A JVM may print warnings too, and a user may publish from the web console.
    if (line.matches("\\d{1,9}") && Integer.parseInt(line) <= stored) {
      received.set(Integer.parseInt(line));
      deliveries++;
    }
  }

  private synchronized void setPhase(String next) {
    phase = next;
  }

  /** Returns whether the consumer's JVM is starting. */
  synchronized boolean isStarting() {
    return isStarting && !finished.isDone();
  }

  /** Returns whether the demo has ended, and throws if it has failed to run. */
  boolean isFinished() {
    if (finished.isDone()) {
      CommandFutures.await(finished, "running the durable consumer", 0);
    }
    return finished.isDone();
  }

  /** Returns the number of stored events that the consumer has not received. */
  synchronized int missed() {
    return stored - received.get(0, stored).cardinality();
  }

  /** Returns a line for the live table. */
  synchronized String status() {
    return String.format(Locale.ROOT, "  %s %s: %d behind", SUBSCRIPTION, phase, missed());
  }

  synchronized String summary() {
    return String.format(
        Locale.ROOT,
        "durable topic: %d events stored; the consumer was killed, and received %d after its"
            + " restart; %d missed, %d repeated",
        stored,
        receivedAfterRestart(),
        missed(),
        repeated());
  }

  synchronized JsonFields json() {
    return JsonFields.document()
        .put("stored", stored)
        .put("receivedAfterRestart", receivedAfterRestart())
        .put("missed", missed())
        .put("repeated", repeated());
  }

  private int receivedAfterRestart() {
    return received.cardinality() - receivedAtStart;
  }

  private int repeated() {
    return deliveries - received.cardinality();
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
      killConsumer();
    }
    keeper.close();
  }
}
