package io.kaiku.lab.services;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.simkit.QueueGroupHistoryChecker;
import io.kaiku.simkit.QueueGroupHistoryChecker.Verdict;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replaces and kills replica processes under 1,000 events and 200 requests a second. */
@Tag("long")
class ReplicaRestartTest {
  private final EventBus shop = EventBus.builder().listen("127.0.0.1:0").startBlocking();
  private final EventTopic<String> orders = shop.topic("orders", Codec.utf8());
  private final RequestTopic<String, String> prices =
      shop.requests("prices", Codec.utf8(), Codec.utf8());
  private final ScheduledExecutorService load = Executors.newSingleThreadScheduledExecutor();
  private final QueueGroupHistoryChecker checker = new QueueGroupHistoryChecker();
  private final List<Process> replicas = new ArrayList<>();
  private final Set<String> working = new HashSet<>();
  private final Queue<CompletableFuture<String>> requests = new ConcurrentLinkedQueue<>();
  private final AtomicLong published = new AtomicLong();
  private final StringBuilder line = new StringBuilder();

  @TempDir private Path directory;
  private BufferedReader log;

  @BeforeEach
  void startThreeReplicas() throws Exception {
    log = Files.newBufferedReader(Files.createFile(directory.resolve("log")));
    for (int i = 0; i < 3; i++) {
      start();
    }
    Wait.value(orders.ready(3, Wait.TIMEOUT));
    Wait.value(prices.ready(3, Wait.TIMEOUT));
    var unused = load.scheduleAtFixedRate(this::sendLoad, 0, 5, TimeUnit.MILLISECONDS);
    await("all replicas have a share", () -> working.size() == 3);
  }

  @AfterEach
  void stop() throws IOException {
    load.shutdownNow();
    replicas.forEach(Process::destroyForcibly);
    shop.close();
    log.close();
  }

  @Test
  void aRollingRestartHandlesEachEventOnceAndFailsNoRequest() throws Exception {
    for (Process old : List.copyOf(replicas)) {
      old.destroy();
      await("a replica exits", () -> !old.isAlive());
      String next = start();
      await("its successor has a share", () -> working.contains(next));
    }

    assertThat(finish()).as("repeated: %s", repeats()).matches(Verdict::isExactlyOnce);
    assertThat(requests)
        .isNotEmpty()
        .allSatisfy(request -> assertThat(request.join()).isEqualTo("tea"));
  }

  @Test
  void aKilledReplicaLeavesNoEventUnhandled() throws Exception {
    replicas.getFirst().destroyForcibly();
    long last = published.get() + 6_000;
    await("the load has gone on", () -> published.get() > last);

    assertThat(finish()).matches(Verdict::isAtLeastOnce);
  }

  private String start() throws IOException {
    String name = "replica-" + replicas.size();
    replicas.add(
        new ProcessBuilder(
                Jvm.command(
                    Jvm.shortLived("-Xmx256m"),
                    BillingReplica.class,
                    name,
                    shop.peer().addresses().getFirst().toString(),
                    directory.resolve("log").toString()))
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start());
    return name;
  }

  private void sendLoad() {
    for (int i = 0; i < 5; i++) {
      long number = published.incrementAndGet();
      checker.published("shop", number);
      var unused = orders.publish(Long.toString(number), Meta.key("k" + number % 500));
    }
    requests.add(prices.request("tea").toCompletableFuture());
  }

  /** Stops the load and then the replicas, so that a late repeat is counted too. */
  private Verdict finish() throws Exception {
    load.close();
    await("all events are handled", () -> checker.verdict().unhandled() == 0);
    replicas.forEach(Process::destroy);
    await("all replicas exit", () -> replicas.stream().noneMatch(Process::isAlive));
    readLog();
    System.out.println(checker.verdict() + ", requests=" + requests.size());
    return checker.verdict();
  }

  /** Returns the replicas that have handled the first few repeated events. */
  private List<Map.Entry<String, List<String>>> repeats() throws IOException {
    return Files.readAllLines(directory.resolve("log")).stream()
        .map(entry -> entry.split(" ", 3))
        .collect(
            Collectors.groupingBy(
                fields -> fields[1],
                LinkedHashMap::new,
                Collectors.mapping(fields -> fields[0], Collectors.toList())))
        .entrySet()
        .stream()
        .filter(event -> event.getValue().size() > 1)
        .limit(10)
        .toList();
  }

  private void await(String description, BooleanSupplier condition) {
    try {
      Wait.until(
          description,
          () -> {
            try {
              readLog();
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
            return condition.getAsBoolean();
          });
    } catch (AssertionError e) {
      throw new AssertionError(description + "; " + checker.verdict(), e);
    }
  }

  /** Passes the complete lines that are new to the checker. */
  private void readLog() throws IOException {
    for (int next = log.read(); next >= 0; next = log.read()) {
      if (next != '\n') {
        line.append((char) next);
        continue;
      }
      String[] fields = line.toString().split(" ", 3);
      line.setLength(0);
      working.add(fields[0]);
      checker.handled("shop", Long.parseLong(fields[1]), fields[2]);
    }
  }
}
