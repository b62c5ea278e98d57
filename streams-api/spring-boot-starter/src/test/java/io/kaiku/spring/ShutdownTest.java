package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

@ExtendWith(KaikuExtension.class)
class ShutdownTest {
  /** An executor whose task continues only once Spring has begun to wait for it. */
  static class Worker extends ThreadPoolTaskExecutor {
    private final CompletableFuture<Void> awaited = new CompletableFuture<>();
    private final boolean waitsInDestroy;

    Worker(boolean waitsInDestroy) {
      this.waitsInDestroy = waitsInDestroy;
      setWaitForTasksToCompleteOnShutdown(waitsInDestroy);
      setAwaitTerminationSeconds(waitsInDestroy ? 120 : 0);
    }

    CompletableFuture<Void> runDuringShutdown(Runnable task) {
      var started = new CompletableFuture<Void>();
      CompletableFuture<Void> result =
          submitCompletable(
              () -> {
                started.complete(null);
                awaited.join();
                task.run();
              });
      started.join();
      return result;
    }

    @Override
    public void stop(Runnable callback) {
      if (!waitsInDestroy) {
        awaited.complete(null);
      }
      super.stop(callback);
    }

    @Override
    public void destroy() {
      awaited.complete(null);
      super.destroy();
    }
  }

  record Farewell(KaikuTemplate kaiku) implements DisposableBean {
    @Override
    public void destroy() {
      Wait.value(kaiku.publishDurably("orders", "destroyed"));
    }
  }

  @Test
  void aSlowHandlerIsInterruptedBeforeBeansAreDestroyed(TestNetwork network) {
    network.keep("orders");
    EventBus shop =
        network.start("shop", bus -> bus.config("kaiku.streams.shutdown-timeout = 200ms"));
    var orders = shop.topic("orders", Codec.utf8()).durable();
    var called = new CompletableFuture<Void>();
    var failure = new CompletableFuture<Throwable>();
    var seenAtDestruction = new CompletableFuture<Throwable>();
    orders
        .consumer("slow")
        .timeout(Duration.ofMinutes(10))
        .start(
            message -> {
              called.complete(null);
              failure.complete(catchThrowable(new CountDownLatch(1)::await));
            });
    Wait.value(orders.publish("tea").thenCompose(stored -> called));

    Sources.application()
        .withBean(EventBus.class, () -> shop)
        .withBean(
            DisposableBean.class,
            () -> () -> seenAtDestruction.complete(failure.get(1, TimeUnit.MINUTES)))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(seenAtDestruction.getNow(null)).isInstanceOf(InterruptedException.class);
  }

  @Test
  void handlersStopFirstAndPublishingWorksUntilTheExecutorsHaveFinished(
      TestNetwork network, EventBus shop, EventBus audit) {
    network.keep("orders");
    var stored = new Inbox<String>();
    var live = new Inbox<String>();
    audit.topic("orders", Codec.utf8()).durable().consumer("audit").start(stored);
    audit.topic("news", Codec.utf8()).consumer().start(live);
    audit.requests("echo", Codec.utf8(), Codec.utf8()).respond(request -> request.value());
    var listener = shop.topic("news", Codec.utf8()).consumer().start(message -> {});

    // The executors are created before the bus, so Spring alone would destroy them after it.
    Sources.application()
        .withBean("stopped", Worker.class, () -> new Worker(false))
        .withBean("awaited", Worker.class, () -> new Worker(true))
        .withBean(EventBus.class, () -> shop, definition -> definition.setDestroyMethodName(""))
        .withBean(Farewell.class)
        .run(
            context -> {
              KaikuTemplate kaiku = context.getBean(KaikuTemplate.class);
              var tasks =
                  context.getBeansOfType(Worker.class).values().stream()
                      .map(
                          worker ->
                              worker.runDuringShutdown(
                                  () -> {
                                    assertThat(listener.ended()).isDone();
                                    Wait.value(kaiku.publishDurably("orders", "late"));
                                    Wait.value(
                                        kaiku
                                            .request("echo", "late", String.class)
                                            .thenCompose(echo -> kaiku.publish("news", echo)));
                                  }))
                      .toList();

              context.close();

              tasks.forEach(CompletableFuture::join);
            });

    assertThat(shop.peer().stopped()).isDone();
    assertThat(stored.takeValues(3)).containsExactlyInAnyOrder("late", "late", "destroyed");
    assertThat(live.takeValues(2)).containsExactly("late", "late");
  }
}
