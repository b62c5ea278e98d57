package io.kaiku.persona;

import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.persona.core.SignedOffer;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds a persona's own offers across restarts of its actor, and passes remote offers to listeners.
 * Thread-safe.
 */
final class OfferRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(OfferRegistry.class);
  private static final int MAX_OWN = 64;

  /**
   * The number of offers that may wait for the listeners. Further ones are dropped until they are
   * published again.
   */
  private static final int MAX_WAITING = 1_024;

  private record Remote(Card card, String service, String terms) implements Offer {}

  private final Consumer<SignalCommand> machine;
  private final Map<String, SignalCommand.Offer> own = new LinkedHashMap<>();
  private final List<Consumer<Offer>> listeners = new CopyOnWriteArrayList<>();
  private final Queue<Offer> waiting = new LinkedBlockingQueue<>(MAX_WAITING);
  private final LogThrottle failureLog = new LogThrottle();
  private final SerialExecutor callbacks =
      SerialExecutor.onVirtualThreads("kaiku-offers", this::notifyListeners);

  OfferRegistry(Consumer<SignalCommand> machine) {
    this.machine = machine;
  }

  synchronized Registration add(SignalCommand.Offer offer) {
    if (own.size() >= MAX_OWN || own.putIfAbsent(offer.service(), offer) != null) {
      throw new KaikuException.Misconfigured(
          "offer",
          "the persona already offers " + offer.service() + ", or " + MAX_OWN + " services",
          "close that offer first");
    }
    machine.accept(offer);
    var isOpen = new AtomicBoolean(true);
    return () -> {
      if (isOpen.getAndSet(false)) {
        withdraw(offer.service());
      }
    };
  }

  private synchronized void withdraw(String service) {
    own.remove(service);
    machine.accept(new SignalCommand.Withdraw(service));
  }

  /** Passes the own offers to a new state machine. */
  synchronized void republish() {
    own.values().forEach(machine);
  }

  Registration listen(Consumer<Offer> listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  /** Queues a remote offer without blocking. */
  void onOffer(SignedOffer offer) {
    if (!listeners.isEmpty()
        && waiting.offer(new Remote(new Card(offer.card()), offer.service(), offer.terms()))) {
      callbacks.wake();
    }
  }

  private void notifyListeners() {
    for (Offer offer = waiting.poll(); offer != null; offer = waiting.poll()) {
      for (Consumer<Offer> listener : listeners) {
        try {
          listener.accept(offer);
        } catch (RuntimeException | Error thrown) {
          if (failureLog.isDue()) {
            LOG.warn("a listener for offers threw", thrown);
          }
        }
        callbacks.afterCallback();
      }
    }
  }
}
