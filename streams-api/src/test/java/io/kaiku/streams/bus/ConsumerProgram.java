package io.kaiku.streams.bus;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.streams.codec.Codec;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;
import org.apache.pekko.stream.javadsl.Sink;

/**
 * A process with durable consumers. Each line of its input is {@code TOPIC SUBSCRIPTION HANDLER},
 * which starts one, or {@code repair}. It prints {@code called SUBSCRIPTION EVENT#ATTEMPT} and
 * {@code handled SUBSCRIPTION EVENT}.
 */
final class ConsumerProgram {
  /** The start of the keys on which the handlers fail until they are repaired. */
  static final String BAD = "bad";

  static final int MAX_BATCH = 50;
  static final int DEMAND = 10;

  private static final Duration BRIEF = Duration.ofMillis(20);
  private static final Duration HOUR = Duration.ofHours(1);

  /** What a consumer does, mostly with a bad key. */
  enum Handler {
    HEALTHY,
    /** Waits in each call, so that some are running when the process crashes. */
    BUSY,
    FAILS_FOREVER,
    FAILS_TWICE,
    CRASHES,
    TIMES_OUT,
    IGNORES_INTERRUPT,
    BATCH,
    /** Settles each message as its key says. */
    SETTLES,
    /** Takes {@link #DEMAND} messages from a source, and acknowledges them after the repair. */
    SOURCE,
    /** Publishes each event with an ID to the topic that is named like the subscription. */
    PIPELINE
  }

  private final EventBus bus;
  private final CompletableFuture<Boolean> repaired = new CompletableFuture<>();

  private ConsumerProgram(EventBus bus) {
    this.bus = bus;
  }

  /** Takes the settings. A keeper also takes its address, its key file and its topics. */
  public static void main(String[] args) throws IOException {
    EventBusBuilder builder = EventBus.builder().config(args[0]);
    if (args.length > 1) {
      builder.listen(args[1]).keyFile(Path.of(args[2])).keep(args[3].split(","));
    } else {
      builder.listen("127.0.0.1:0");
    }
    try (EventBus bus = builder.startBlocking();
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
      System.out.println("ready");
      var program = new ConsumerProgram(bus);
      input.lines().forEach(line -> program.execute(line.split(" ")));
    }
  }

  private void execute(String[] words) {
    if (words[0].equals("repair")) {
      repaired.complete(true);
      return;
    }
    String name = words[1];
    DurableConsumerBuilder<String> consumer =
        bus.topic(words[0], Codec.utf8()).durable().consumer(name).concurrency(16).retry(2, BRIEF);
    var unused =
        switch (Handler.valueOf(words[2])) {
          case HEALTHY ->
              consumer.retry(Integer.MAX_VALUE, BRIEF).start(failing(name, message -> {}));
          case BUSY ->
              consumer
                  .retry(1, BRIEF)
                  .start(
                      message -> {
                        print("called", name, callOf(message));
                        new CompletableFuture<Boolean>()
                            .completeOnTimeout(true, 50, TimeUnit.MILLISECONDS)
                            .get();
                        print("handled", name, eventOf(message));
                      });
          case FAILS_FOREVER ->
              consumer
                  .retry(Integer.MAX_VALUE, BRIEF)
                  .start(failing(name, ConsumerProgram::reject));
          case FAILS_TWICE -> consumer.start(failing(name, ConsumerProgram::reject));
          case CRASHES -> consumer.start(failing(name, message -> exhaustHeap()));
          case TIMES_OUT ->
              consumer
                  .timeout(Duration.ofSeconds(2))
                  .start(failing(name, message -> repaired.get()));
          case IGNORES_INTERRUPT ->
              consumer
                  .concurrency(1)
                  .retry(1_000, BRIEF)
                  .timeout(Duration.ofSeconds(1))
                  .start(failing(name, message -> repaired.join()));
          case BATCH ->
              consumer
                  .concurrency(2)
                  .startBatch(
                      MAX_BATCH,
                      batch -> {
                        batch.stream().filter(this::fails).forEach(ConsumerProgram::reject);
                        print("batch", name, batch.size());
                        batch.forEach(message -> print("handled", name, eventOf(message)));
                      });
          case SETTLES ->
              consumer
                  .retry(5, BRIEF)
                  .timeout(Duration.ofSeconds(3))
                  .startAcknowledging(message -> settle(name, message));
          case SOURCE ->
              consumer
                  .timeout(HOUR)
                  .source()
                  .mapAsync(
                      DEMAND,
                      message -> {
                        print("called", name, callOf(message));
                        return acknowledgeLater(name, message);
                      })
                  .runWith(Sink.ignore(), bus.peer().system());
          case PIPELINE -> transform(consumer, bus.topic(name, Codec.utf8()).durable());
        };
  }

  /** Stops acknowledging at a bad key, so that a kill finds events that are only published. */
  private CompletionStage<Done> transform(
      DurableConsumerBuilder<String> input, DurableTopic<String> output) {
    return input
        .source()
        .via(
            output.<AcknowledgeableMessage<String>>flow(
                message -> message.value() + "!",
                message -> Meta.key(message.key()).eventId(message.value())))
        .mapAsync(
            1,
            stored -> {
              AcknowledgeableMessage<String> message = stored.first();
              print(
                  stored.second().duplicate() ? "skipped" : "called",
                  output.name(),
                  eventOf(message));
              return fails(message)
                  ? acknowledgeLater(output.name(), message)
                  : CompletableFuture.runAsync(message::acknowledge);
            })
        .run(bus.peer().system());
  }

  private MessageHandler<String> failing(String name, MessageHandler<String> fault) {
    return message -> {
      print("called", name, callOf(message));
      if (fails(message)) {
        fault.on(message);
      }
      print("handled", name, eventOf(message));
    };
  }

  private boolean fails(Message<String> message) {
    return message.key().startsWith(BAD) && !repaired.isDone();
  }

  private void settle(String name, AcknowledgeableMessage<String> message) {
    print("called", name, callOf(message));
    switch (message.key() + "#" + message.attempt()) {
      case "invalid#1" -> message.giveUp("no such account");
      case "postponed#1" -> message.retryAfter(HOUR, "closed for lunch");
      case "flaky#1", "flaky#2" -> message.retryAfter(BRIEF, "try again");
      case "forgotten#1" -> {}
      default -> {
        message.extendDeadline(HOUR);
        var unused = acknowledgeLater(name, message);
      }
    }
  }

  private CompletionStage<Void> acknowledgeLater(
      String name, AcknowledgeableMessage<String> message) {
    return repaired.thenRun(
        () -> {
          print("handled", name, eventOf(message));
          message.acknowledge();
        });
  }

  private static void reject(Message<String> message) {
    throw new IllegalStateException("rejected " + eventOf(message));
  }

  /** Halts a JVM that has the option {@code ExitOnOutOfMemoryError}. */
  private static void exhaustHeap() {
    System.out.println(Arrays.hashCode(new long[1 << 30]));
  }

  private static String eventOf(Message<String> message) {
    return message.value().strip();
  }

  private static String callOf(Message<String> message) {
    return eventOf(message) + "#" + message.attempt();
  }

  private static void print(String word, String subscription, Object value) {
    System.out.println(word + " " + subscription + " " + value);
  }
}
