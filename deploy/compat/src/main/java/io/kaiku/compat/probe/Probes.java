package io.kaiku.compat.probe;

import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventLog;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What the probes share. Their waits have no timeout, because the parent process has one. */
final class Probes {
  static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  private Probes() {}

  static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  static void awaitUntil(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
  }

  /** Waits until the keepers have stored a position after the last event for a subscription. */
  static void awaitHandled(EventLog<?> topic, String subscription) throws Exception {
    awaitUntil(
        () ->
            await(topic.status()).subscriptions().stream()
                .anyMatch(status -> status.name().equals(subscription) && status.lag() == 0));
  }

  static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }

  /** Prints a word that identifies the kind of line, and the values separated by spaces. */
  static void print(String word, Object... values) {
    System.out.println(
        Stream.of(values).map(String::valueOf).collect(Collectors.joining(" ", word + " ", "")));
  }
}
