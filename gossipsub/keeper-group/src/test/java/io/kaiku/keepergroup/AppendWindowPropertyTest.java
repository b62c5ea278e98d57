package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.keepergroup.AppendWindow.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the window against a model of a follower, on a network that keeps none of its promises. */
class AppendWindowPropertyTest {
  private static final int SEEDS = 300;

  @Test
  void theMatchIndexNeverExceedsWhatTheFollowerHasSynced() {
    for (int seed = 0; seed < SEEDS; seed++) {
      new History(seed, history -> history.window.matchIndex()).run();
    }
  }

  @Test
  void findsAMatchIndexThatRisesTooEarly() {
    List<ToLongFunction<History>> bugs =
        List.of(history -> history.window.nextIndex() - 1, history -> history.lastOfAnySuccess);

    for (var bug : bugs) {
      assertThatThrownBy(
              () -> IntStream.range(0, SEEDS).forEach(seed -> new History(seed, bug).run()))
          .hasMessageContaining("the match index");
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 100, 1", "20, 100, 6", "200, 100, 20", "1, 1000000, 8"})
  void allowsMoreRequestsOnALongPathOrIfTheyAreFull(long roundTripMs, int bytes, long expected) {
    var window = new AppendWindow(0);
    var first = new Request(0, 0, 1, bytes, 0);
    window.add(first);
    assertThat(window.hasRoomFor(bytes)).isFalse();

    window.onReply(first, reply(first, AppendResult.SUCCESS, 1), roundTripMs);

    assertThat(
            IntStream.range(1, 100)
                .filter(index -> window.add(new Request(index, index, 1, bytes, 0)))
                .count())
        .isEqualTo(expected);
  }

  @Test
  void sendsAgainOnlyWhenTheRequestsAfterAFailedOneHaveEnded() {
    var window = new AppendWindow(0);
    List<Request> sent =
        IntStream.range(0, 3).mapToObj(index -> new Request(index, index, 1, 100, 0)).toList();
    window.add(sent.get(0));
    window.onReply(sent.get(0), reply(sent.get(0), AppendResult.SUCCESS, 1), 80);
    window.add(sent.get(1));
    window.add(sent.get(2));
    var again = new Request(3, 1, 2, 200, 0);

    window.onFailure(sent.get(1));
    assertThat(window.add(again)).isFalse();
    window.onReply(sent.get(2), reply(sent.get(2), AppendResult.SUCCESS, 3), 80);
    assertThat(window.matchIndex()).isZero();
    assertThat(window.add(again)).isTrue();

    window.onReply(
        again,
        reply(again, AppendResult.INCONSISTENCY, 3).toBuilder().setFollowerCommit(2).build(),
        80);
    assertThat(window.matchIndex()).isEqualTo(2);
  }

  private static AppendEntriesReplyProto reply(Request request, AppendResult result, long next) {
    return AppendEntriesReplyProto.newBuilder()
        .setServerReply(RaftRpcReplyProto.newBuilder().setCallId(request.callId()))
        .setResult(result)
        .setFollowerCommit(-1)
        .setNextIndex(next)
        .setMatchIndex(result == AppendResult.SUCCESS && request.entries() > 0 ? next - 1 : -1)
        .build();
  }

  private record Response(Request request, AppendEntriesReplyProto reply) {}

  private static final class History {
    final AppendWindow window = new AppendWindow(20);
    final List<Request> requests = new ArrayList<>();
    final List<Response> responses = new ArrayList<>();
    final int seed;
    final SplittableRandom random;
    final ToLongFunction<History> matchIndex;
    long lastOfAnySuccess = -1;

    /** The last of the leader's entries in the follower's memory, and on its disk. */
    long held;

    long synced;

    History(int seed, ToLongFunction<History> matchIndex) {
      this.seed = seed;
      this.random = new SplittableRandom(seed);
      this.matchIndex = matchIndex;
      this.held = random.nextInt(20);
      this.synced = random.nextLong(held + 1);
    }

    void run() {
      send(1);
      receive(requests.getLast());
      for (int step = 0; step < 300; step++) {
        step();
        assertThat(matchIndex.applyAsLong(this))
            .as("the match index, seed %d", seed)
            .isLessThanOrEqualTo(synced);
      }

      // Once the network has healed, a few requests find the follower's end.
      requests.forEach(window::onFailure);
      for (int round = 0; round < 3; round++) {
        send(1);
        receive(requests.getLast());
        deliver(requests.getLast(), responses.getLast().reply);
      }
      assertThat(window.matchIndex()).as("seed %d", seed).isEqualTo(requests.getLast().last());
    }

    /** A message is never consumed, so each can be lost, repeated, overtaken or very late. */
    private void step() {
      Response response = recent(responses);
      switch (random.nextInt(16)) {
        case 0, 1, 2 -> send(random.nextInt(4));
        case 3, 4, 5, 6, 7 -> receive(recent(requests));
        case 8 -> window.onFailure(recent(requests));
        case 9 -> deliver(recent(requests), response.reply);
        case 10 -> held = synced;
        default -> deliver(response.request, response.reply);
      }
    }

    private <T> T recent(List<T> all) {
      int among = Math.min(all.size(), random.nextInt(8) == 0 ? 100 : 3);
      return all.get(all.size() - 1 - random.nextInt(among));
    }

    private void send(int entries) {
      var request = new Request(requests.size(), window.nextIndex(), entries, 100 * entries, 0);
      if (window.add(request)) {
        requests.add(request);
      }
    }

    private void receive(Request request) {
      if (request.first() > held + 1) {
        responses.add(new Response(request, reply(request, AppendResult.INCONSISTENCY, held + 1)));
        return;
      }
      held = Math.max(held, request.last());
      synced = request.entries() > 0 ? Math.max(synced, request.last()) : synced;
      responses.add(
          new Response(request, reply(request, AppendResult.SUCCESS, request.last() + 1)));
    }

    private void deliver(Request request, AppendEntriesReplyProto reply) {
      if (reply.getResult() == AppendResult.SUCCESS) {
        lastOfAnySuccess = Math.max(lastOfAnySuccess, request.last());
      }
      if (!window.onReply(request, reply, 80)) {
        window.onFailure(request);
      }
    }
  }
}
