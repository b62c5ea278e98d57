package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.ValidationScheduler;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.gossipsub.core.ordering.TestBatches;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class EventValidationTest implements EventValidation.Output {

  private static final int MAX_CONCURRENT = 3;

  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final ManualPeerServices manual = new ManualPeerServices();
  private final Map<String, CompletableFuture<ValidationResult>> open = new LinkedHashMap<>();
  private final List<String> log = new ArrayList<>();
  private final List<String> batches = new ArrayList<>();
  private final TestBatches a = new TestBatches(1);
  private final TestBatches b = new TestBatches(2);

  private final EventValidation validation =
      new EventValidation(
          request ->
              open.computeIfAbsent(
                  request.message().data().utf8(), event -> new CompletableFuture<>()),
          MAX_CONCURRENT,
          manual.tools(),
          tasks::add,
          this);

  private void run() {
    while (!tasks.isEmpty()) {
      tasks.remove().run();
    }
    assertThat(manual.pendingTimers()).isLessThanOrEqualTo(MAX_CONCURRENT);
  }

  private Deliver add(TestBatches author, String... events) {
    Deliver batch = author.next(events);
    validation.add(batch);
    run();
    return batch;
  }

  private void complete(String event, ValidationResult result) {
    Objects.requireNonNull(open.remove(event), event).complete(result);
    run();
  }

  private void accept(String... events) {
    List.of(events).forEach(event -> complete(event, ValidationResult.ACCEPT));
  }

  private void addPlain(String... texts) {
    for (String text : texts) {
      var message = GossipMessage.unsigned("t", Bytes.utf8(text));
      validation.add(
          new GossipsubEvent.Validate(1, message.data(), message, a.author(), false, true),
          result -> log.add(text + " " + result));
    }
    run();
  }

  @Test
  void plainMessagesAndEventsShareTheLimitAndTakeTurns() {
    add(a, "a1", "a2", "a3", "a4", "a5");
    addPlain("p1", "p2", "p3");

    accept("a1", "a2", "a3");
    assertThat(open.keySet()).containsExactly("p1", "a4", "p2");
    complete("p2", ValidationResult.REJECT);
    accept("p1");
    assertThat(open.keySet()).containsExactly("a4", "a5", "p3");
    assertThat(log).endsWith("p2 REJECT", "p1 ACCEPT");
  }

  @Test
  void aFailureCountsAsIgnored() {
    addPlain("failed", "null");

    open.get("failed").completeExceptionally(new AssertionError("on purpose"));
    complete("null", null);

    assertThat(log).containsExactly("failure", "failed IGNORE", "failure", "null IGNORE");
  }

  @Test
  void plainMessagesTimeOutAlsoWhileTheyWait() {
    addPlain("p1", "p2", "p3", "waiting");
    manual.advanceTo(20_000);
    addPlain("later");

    manual.advanceTo(ValidationScheduler.TIMEOUT_MS);
    run();
    accept("p1", "later");

    assertThat(open).doesNotContainKey("waiting");
    assertThat(log)
        .containsExactly("timed out", "timed out", "timed out", "timed out", "later ACCEPT");
  }

  @Test
  void aSlowValidationDelaysOnlyTheLaterEventsOfItsAuthor() {
    add(a, "a1", "a2");
    add(b, "b1");

    accept("a2", "b1");
    assertThat(log).containsExactly("b1");
    accept("a1");
    assertThat(log).containsExactly("b1", "a1", "a2");
  }

  @Test
  void aBatchIsAcceptedOnceWithAnyEventAndRejectedOnlyWithAll() {
    add(a, "a1", "a2", "a3");
    add(a, "a4", "a5");
    add(a, "a6", "a7");
    accept("a2", "a3");
    assertThat(batches).isEmpty();

    List.of("a1", "a4", "a5", "a6").forEach(event -> complete(event, ValidationResult.REJECT));
    complete("a7", ValidationResult.IGNORE);
    assertThat(batches).containsExactly("accepted 1", "rejected 4");
  }

  @Test
  void aTimeoutAndAGapAreReportedAtTheirPositions() {
    add(a, "a1", "a2", "a3");
    validation.addGap(a.author(), 5);
    add(a, "a9");
    accept("a3", "a9", "a1");

    manual.advanceTo(ValidationScheduler.TIMEOUT_MS);
    accept("a2");

    assertThat(log).containsExactly("a1", "timed out", "missed 1", "a3", "missed 5", "a9");
  }

  @Test
  void eventsThatLeaveTheCacheWhileTheyWaitAreMissed() {
    add(a, "a1", "a2", "a3");
    TestBatches.evict(add(a, "a4", "a5"));
    TestBatches.evict(add(a, "a6"));
    add(a, "a7");

    accept("a1", "a2", "a3", "a7");

    assertThat(log).containsExactly("a1", "a2", "a3", "missed 3", "a7");
  }

  @Test
  void aLongRunOfGapsDoesNotStallTheEventsBehindIt() {
    add(a, "a1", "a2", "a3");
    add(a, "a4");
    IntStream.range(0, 10 * MAX_CONCURRENT).forEach(i -> validation.addGap(a.author(), 1));
    add(a, "a5");

    accept("a1", "a2", "a3", "a4", "a5");

    assertThat(log).hasSize(5 + 10 * MAX_CONCURRENT).endsWith("a5");
  }

  @Test
  void abandoningCountsAllThatWasNotPassedOn() {
    add(a, "a1", "a2", "a3", "a4");
    add(a, "a5");
    accept("a1", "a3");

    assertThat(validation.abandon()).isEqualTo(4);
    accept("a2");
    assertThat(log).containsExactly("a1");
  }

  @Test
  void anyOrderOfResultsKeepsEachAuthorsOrder() {
    var random = new SplittableRandom(1);
    List<String> accepted = new ArrayList<>();
    int number = 1_000;
    while (number < 3_000 || !open.isEmpty()) {
      if (number < 3_000 && (open.isEmpty() || random.nextInt(3) == 0)) {
        boolean first = random.nextBoolean();
        int from = number;
        number += random.nextInt(1, 5);
        add(
            first ? a : b,
            IntStream.range(from, number)
                .mapToObj(i -> (first ? "a" : "b") + i)
                .toArray(String[]::new));
      } else {
        String event = List.copyOf(open.keySet()).get(random.nextInt(open.size()));
        boolean valid = random.nextInt(4) > 0;
        complete(event, valid ? ValidationResult.ACCEPT : ValidationResult.IGNORE);
        accepted.addAll(valid ? List.of(event) : List.of());
      }
    }

    for (String author : List.of("a", "b")) {
      assertThat(log.stream().filter(event -> event.startsWith(author)))
          .isEqualTo(accepted.stream().filter(event -> event.startsWith(author)).sorted().toList());
    }
    CompletionStage<Void> idle = validation.whenIdle();
    run();
    assertThat(idle).isCompleted();
  }

  @Override
  public void accepted(Deliver events) {
    for (int i = events.next(0); i >= 0; i = events.next(i + 1)) {
      log.add(events.batch().entry(i).payload().utf8());
    }
  }

  @Override
  public void missed(long count) {
    log.add("missed " + count);
  }

  @Override
  public void rejected(PeerId author) {
    log.add("rejected");
  }

  @Override
  public void batchAccepted(Batch batch) {
    batches.add("accepted " + batch.first());
  }

  @Override
  public void batchRejected(Batch batch) {
    batches.add("rejected " + batch.first());
  }

  @Override
  public void ignored() {
    log.add("ignored");
  }

  @Override
  public void failed(@Nullable Throwable failure) {
    log.add("failure");
  }

  @Override
  public void timedOut(boolean isEvent) {
    log.add("timed out");
  }
}
