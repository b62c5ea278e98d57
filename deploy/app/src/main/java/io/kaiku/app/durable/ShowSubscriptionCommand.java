package io.kaiku.app.durable;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Prints the consumers and the blocked events of one subscription. */
@Command(
    name = "show",
    description =
        "Show the consumers of a subscription, and each blocked key with its event, attempts and"
            + " last error.")
final class ShowSubscriptionCommand extends KeeperClientCommand {
  /** The number of events whose payload is read. Each takes a replay. */
  private static final int DETAILED = 10;

  private static final long PAYLOAD_TIMEOUT_S = 10;
  private static final int MAX_PAYLOAD_CHARS = 500;

  @Parameters(index = "1", paramLabel = "NAME", description = "The subscription.")
  private String name = "";

  @Option(
      names = "--all",
      description =
          "Print all blocked events, as --json does. Only the first "
              + DETAILED
              + " have their payload.")
  private boolean all;

  @Override
  int run(DurableTopic<Bytes> topic, Output output) {
    LogStatus status = ApiStages.join(log(topic).status());
    LogStatus.Subscription subscription = SubscriptionCommand.find(status, name);
    SubscriptionCommand.printTable(status.topic(), List.of(subscription), output);
    printConsumers(subscription, output);
    if (subscription.pendingRetries() > 0 && !output.isJson()) {
      output.stream()
          .println(
              "retrying "
                  + Output.count(subscription.pendingRetries(), "dead letter")
                  + ", which the lag does not include");
    }
    List<BlockedEvent> blocked = subscription.blocked();
    var payloads =
        blocked.stream()
            .limit(isDeadLetters() ? 0 : DETAILED)
            .map(event -> payloadOf(event, topic))
            .toList();
    int shown = all || output.isJson() ? blocked.size() : Math.min(DETAILED, blocked.size());
    for (int i = 0; i < shown; i++) {
      print(
          blocked.get(i), i < payloads.size() ? payloads.get(i).join() : Optional.empty(), output);
    }
    if (shown < blocked.size()) {
      next(output)
          .suggest(
              "see the other blocked events",
              "subscription",
              "show",
              status.topic(),
              name,
              "--all");
    }
    var skippable = blocked.stream().filter(event -> event.nextAttempt().isPresent()).findFirst();
    if (skippable.isPresent()) {
      next(output)
          .suggest(
              "give up the first blocked event, so that its key goes on",
              "subscription",
              "skip",
              status.topic(),
              name,
              skippable.get().id());
    }
    return ExitCode.OK;
  }

  private static void printConsumers(LogStatus.Subscription subscription, Output output) {
    var table =
        new TextColumns("consumer", "peer", "data centre", "buckets", "running", "queued", "state");
    for (ConsumerStatus consumer : subscription.members()) {
      table.add(
          LogFormat.withConsumer(JsonFields.event("consumer"), consumer),
          consumer.id(),
          consumer.peer(),
          consumer.dataCentre().isEmpty() ? "-" : consumer.dataCentre(),
          consumer.buckets(),
          consumer.running(),
          consumer.queued(),
          consumer.stuck() ? "stuck" : "ok");
    }
    if (!output.isJson()) {
      output.stream().println();
    }
    table.print(
        output,
        subscription.consumers() == 0
            ? "no consumer is running; events, skips and retries wait until one starts"
            : "the keeper reports neither consumers nor blocked events, which needs a release after"
                + " 1.0");
  }

  /** Reads a payload. The result is empty if it has expired, or this peer may not read it. */
  private static CompletableFuture<Optional<Bytes>> payloadOf(
      BlockedEvent event, DurableTopic<Bytes> topic) {
    var found = new CompletableFuture<Optional<Bytes>>();
    var search =
        topic
            .replay(Start.at(event.publishedAt()))
            .forEach(
                message -> {
                  if (LogFormat.eventIdOf(message).equals(event.id())) {
                    found.complete(Optional.of(message.value()));
                  }
                })
            .toCompletableFuture();
    var unused = search.whenComplete((done, failure) -> found.complete(Optional.empty()));
    return found
        .completeOnTimeout(Optional.empty(), PAYLOAD_TIMEOUT_S, TimeUnit.SECONDS)
        .whenComplete((payload, failure) -> search.cancel(false));
  }

  private void print(BlockedEvent event, Optional<Bytes> payload, Output output) {
    JsonFields fields = LogFormat.withBlocked(JsonFields.event("blocked"), name, event);
    payload.ifPresent(bytes -> EventFormat.withData(fields, bytes));
    output.event(
        fields,
        () ->
            Stream.of(
                    "",
                    "blocked since "
                        + TextColumns.time(Optional.of(event.since()))
                        + ", after "
                        + Output.count(event.attempts(), "attempt"),
                    "  key       " + (event.key().isEmpty() ? "-" : event.key()),
                    "  error     "
                        + (event.error().isEmpty()
                            ? "(shown only to the topic's readers)"
                            : event.error()),
                    "  event     "
                        + payload.map(ShowSubscriptionCommand::preview).orElse("(not read)"),
                    "  published " + event.publishedAt(),
                    "  next try  "
                        + (event.nextAttempt().isPresent()
                            ? TextColumns.time(event.nextAttempt())
                            : "none; it waits for a consumer to store its dead letter"),
                    "  consumer  " + event.consumer().orElse("-"),
                    "  id        " + event.id())
                .map(Output::escapeLine)
                .collect(Collectors.joining(System.lineSeparator())));
  }

  private static String preview(Bytes payload) {
    String text = EventFormat.payload(payload);
    return text.length() <= MAX_PAYLOAD_CHARS
        ? text
        : text.substring(0, MAX_PAYLOAD_CHARS)
            + "… ("
            + TextColumns.size(payload.size())
            + "; --json prints it all)";
  }
}
