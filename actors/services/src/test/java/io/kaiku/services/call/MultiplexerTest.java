package io.kaiku.services.call;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.metrics.Counters;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.MultiplexLimit;
import io.kaiku.services.core.Status;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Both multiplexers on a channel in memory, with two handlers for each caller. */
@Timeout(60)
class MultiplexerTest {
  private static final PeerId PEER = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();
  private static final CallLimits LIMITS = new CallLimits(1 << 20, 2, 100, 1 << 20, true);
  private static final Status CANCELLED = Status.of(Status.CANCELLED, "");
  private static final int WINDOW = 32;

  private final ByteBudget budget = new ByteBudget(LIMITS.maxBufferedBytes());
  private final BlockingQueue<ServerCall> started = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> unblock = new CompletableFuture<>();
  private final List<ServerCall> running = new CopyOnWriteArrayList<>();
  private final AtomicInteger mostRunning = new AtomicInteger();
  private volatile boolean permitted = true;
  private final ServiceEndpoint endpoint =
      new ServiceEndpoint(
          0,
          peer ->
              permitted
                  ? null
                  : new Denial(Denial.Kind.UNLISTED, "caller", new Permission(Right.CALL, "echo")),
          this::handle,
          LIMITS,
          budget,
          Counters.none(),
          (delayMs, task) -> () -> {});
  private final CallChannel shared = endpoint.connectLocally(PEER);
  private final ClientMultiplexer client =
      ClientMultiplexer.start(shared, WINDOW, new MultiplexLimit(80, 0, 0));

  private void handle(ServerCall call) throws CallFailure {
    running.add(call);
    mostRunning.accumulateAndGet(
        (int) running.stream().filter(each -> !each.isCancelled()).count(), Math::max);
    started.add(call);
    try {
      if (call.method().equals("block")) {
        call.await(unblock);
      } else if (call.method().equals("hang")) {
        unblock.join();
      } else if (call.method().equals("download")) {
        call.reply(Bytes.wrap(new byte[CallChannel.MAX_QUEUED_BYTES]));
        return;
      } else if (call.method().equals("stream")) {
        call.send(Bytes.EMPTY);
      }
      call.reply(Bytes.utf8(call.method() + call.headers()));
    } finally {
      running.remove(call);
    }
  }

  @AfterEach
  void everythingIsReleased() throws Exception {
    unblock.complete(null);
    endpoint.close().toCompletableFuture().get();
    assertThat(budget.usedBytes()).isZero();
    assertThat(mostRunning).hasValueLessThanOrEqualTo(2);
    assertThat(open(WINDOW).isIdle()).isTrue();
  }

  private CallChannel open(int bytes) throws CallFailure {
    CallChannel channel = null;
    while (channel == null) {
      channel = client.tryOpen(bytes, Deadline.NONE);
    }
    return channel;
  }

  private static CallFrame request(
      String method, long timeoutMs, int bytes, Map<String, String> context) {
    return new CallFrame(
        context,
        new CallFrame.Call(method, timeoutMs, Map.of()),
        List.of(Bytes.wrap(new byte[bytes])),
        true,
        null);
  }

  private CallChannel send(CallFrame request) throws CallFailure {
    CallChannel call = open(1);
    call.enqueue(request);
    return call;
  }

  private CallChannel send(String method) throws CallFailure {
    return send(request(method, 0, 0, Map.of()));
  }

  private static Status statusOf(CallChannel call) {
    try {
      return Objects.requireNonNull(Objects.requireNonNull(call.read(Deadline.NONE)).status());
    } catch (CallFailure failure) {
      return failure.status();
    }
  }

  private static void assertRefused(CallChannel call, int code) {
    assertThat(statusOf(call)).returns(code, Status::code).returns(true, Status::notTaken);
  }

  private CallChannel block() throws CallFailure, InterruptedException {
    CallChannel call = send("block");
    assertThat(started.take().method()).isEqualTo("block");
    return call;
  }

  /** Sends a call that exceeds the queue. Its refusal shows that all earlier frames were read. */
  private void awaitArrival() throws CallFailure {
    assertRefused(
        send(request("large", 0, LIMITS.windowBytes(), Map.of())), Status.RESOURCE_EXHAUSTED);
  }

  @Test
  void waitingCallsPassASlowOneInOrderUnlessCancelledOrExpired() throws Exception {
    block();
    CallChannel cancelled = block();
    send("first");
    send("cancelled").abort(CANCELLED, ErrorCode.NO_ERROR);
    CallChannel expired = send(request("expired", 1, 0, Map.of()));
    CallChannel last = send("last");
    awaitArrival();
    assertThatThrownBy(() -> expired.read(Deadline.inMs(2))).hasMessageContaining("deadline");

    cancelled.abort(CANCELLED, ErrorCode.NO_ERROR);

    assertThat(statusOf(last)).isEqualTo(Status.OK);
    assertRefused(expired, Status.DEADLINE_EXCEEDED);
    assertThat(started).extracting(ServerCall::method).containsExactly("first", "last");
  }

  @Test
  void aHandlerThatOutlastsItsCallDelaysNoOther() throws Exception {
    block();
    CallChannel hanging = send("hang");
    started.take();
    CallChannel waiting = send("waiting");

    hanging.abort(CANCELLED, ErrorCode.NO_ERROR);

    assertThat(statusOf(waiting)).isEqualTo(Status.OK);
  }

  @Test
  void anUnreadResponseDelaysTheCallsOnOtherSubstreams() throws Exception {
    block();
    CallChannel unread = endpoint.connectLocally(PEER);
    unread.enqueue(request("download", 0, 0, Map.of()).withId(1));
    started.take();
    CallChannel waiting = send("waiting");
    awaitArrival();

    assertThatThrownBy(() -> waiting.read(Deadline.inMs(20))).hasMessageContaining("deadline");
    assertThat(statusOf(unread)).isEqualTo(Status.OK);
    assertThat(statusOf(waiting)).isEqualTo(Status.OK);
  }

  @Test
  void closingRefusesWaitingCallsAndFinishesRunningOnes() throws Exception {
    List<CallChannel> blocked = List.of(block(), block());
    CallChannel waiting = send("waiting");
    awaitArrival();

    CompletableFuture<Void> closed = endpoint.close().toCompletableFuture();

    assertRefused(waiting, Status.UNAVAILABLE);
    assertRefused(send("late"), Status.UNAVAILABLE);
    assertThat(closed).isNotDone();
    unblock.complete(null);
    assertThat(blocked).extracting(MultiplexerTest::statusOf).containsOnly(Status.OK);
    closed.get();
    assertRefused(send("later"), Status.UNAVAILABLE);
    assertThat(started).isEmpty();
  }

  @Test
  void aResetCancelsHandlersAndReportsThatCallsMayHaveRun() throws Exception {
    List<CallChannel> calls = List.of(block(), block());
    CallChannel waiting = send("waiting");
    awaitArrival();

    assertThat(endpoint.abort()).isEqualTo(2);

    assertThat(calls)
        .extracting(MultiplexerTest::statusOf)
        .noneMatch(Status::isOk)
        .noneMatch(Status::notTaken);
    // The refusal of the waiting call can arrive before the reset.
    assertThat(statusOf(waiting).code()).isIn(Status.CANCELLED, Status.UNAVAILABLE);
    endpoint.close().toCompletableFuture().get();
    assertThat(started).isEmpty();
  }

  @Test
  void aStreamOrADeniedCallFailsAlone() throws Exception {
    CallChannel blocked = block();

    assertThat(statusOf(send("stream")).description()).contains("returns a stream");
    permitted = false;
    assertRefused(send("denied"), Status.PERMISSION_DENIED);
    unblock.complete(null);
    assertThat(statusOf(blocked)).isEqualTo(Status.OK);
  }

  @Test
  void aRepeatedIdResetsTheSubstream() throws Exception {
    CallChannel blocked = block();

    shared.enqueue(request("repeated", 0, 0, Map.of()).withId(1));

    assertThat(statusOf(blocked).description()).contains("aborted");
    assertThat(started).isEmpty();
  }

  @Test
  void aCancelledCallOccupiesTheWindowOfAServerThatDoesNotRead() throws CallFailure {
    ClientMultiplexer stalled =
        ClientMultiplexer.start(new LocalChannel(), 1, new MultiplexLimit(80, 0, 0));
    CallChannel call = Objects.requireNonNull(stalled.tryOpen(1, Deadline.NONE));
    call.enqueue(request("unread", 0, 0, Map.of()));
    call.abort(CANCELLED, ErrorCode.NO_ERROR);

    assertThatThrownBy(() -> stalled.tryOpen(1, Deadline.inMs(0)))
        .hasMessageContaining("max-buffered-bytes");
    stalled.close();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void randomCallsGetTheirOwnResponseOrHaveNotRun(long seed) throws CallFailure {
    var random = new Random(seed);
    int closeAt = 100 + random.nextInt(100);
    Map<String, CallChannel> calls = new LinkedHashMap<>();
    for (int i = 0; i < 200; i++) {
      Map<String, String> context =
          random.nextBoolean() ? Map.of() : Map.of("tenant", "t" + random.nextInt(2));
      CallChannel call = send(request("m" + i, 0, random.nextInt(3_000), context));
      if (random.nextInt(4) == 0) {
        call.abort(CANCELLED, ErrorCode.NO_ERROR);
      } else {
        calls.put("m" + i + context, call);
      }
      if (i == closeAt) {
        var unused = endpoint.close();
      }
    }

    List<String> served = new ArrayList<>();
    for (var call : calls.entrySet()) {
      try {
        CallFrame response = Objects.requireNonNull(call.getValue().read(Deadline.NONE));
        if (!Objects.requireNonNull(response.status()).notTaken()) {
          assertThat(response.messages()).containsExactly(Bytes.utf8(call.getKey()));
          served.add(call.getKey());
        }
      } catch (CallFailure failure) {
        assertThat(failure.status().notTaken()).isTrue();
      }
    }
    assertThat(
            started.stream().map(call -> call.method() + call.headers()).filter(calls::containsKey))
        .isNotEmpty()
        .containsExactlyInAnyOrderElementsOf(served);
  }
}
