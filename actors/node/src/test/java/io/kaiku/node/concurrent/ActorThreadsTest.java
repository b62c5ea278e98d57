package io.kaiku.node.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.node.config.PekkoSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.Test;

class ActorThreadsTest {
  @Test
  void anIdleActorTakesOneTurnOnThePreferredExecutorAndOtherwiseUsesThePool()
      throws InterruptedException {
    ActorTestKit kit = ActorTestKit.create(PekkoSettings.config());
    try {
      BlockingQueue<Thread> threads = new LinkedBlockingQueue<>();
      ActorRef<String> actor =
          kit.spawn(
              Behaviors.receiveMessage(
                  message -> {
                    threads.add(Thread.currentThread());
                    return Behaviors.same();
                  }));
      Executor closed =
          turn -> {
            throw new RejectedExecutionException();
          };
      List<Runnable> turns = new ArrayList<>();
      // The actor is idle only once its previous turn has ended.
      while (turns.isEmpty()) {
        ActorThreads.send(closed, () -> actor.tell("refused"));
        assertThat(threads.take().getName()).contains("default-dispatcher");
        ActorThreads.send(turns::add, () -> actor.tell("first"));
        if (turns.isEmpty()) {
          threads.take();
        }
      }
      IntStream.range(1, 100).forEach(i -> actor.tell("backlog"));

      turns.removeFirst().run();

      for (int i = 0; i < 100; i++) {
        assertThat(threads.take().equals(Thread.currentThread())).isEqualTo(i < 64);
      }
      assertThat(turns).isEmpty();
    } finally {
      kit.shutdownTestKit();
    }
  }
}
