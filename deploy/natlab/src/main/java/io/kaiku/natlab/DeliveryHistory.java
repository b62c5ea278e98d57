package io.kaiku.natlab;

import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.HistoryChecker.Verdict;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Feeds the history files of one cluster to a {@link HistoryChecker}. The histories continue from
 * one trial to the next, so an event that is repeated much later is detected too.
 */
final class DeliveryHistory {
  private final HistoryChecker checker = new HistoryChecker();
  private final Set<String> publishers = new HashSet<>();
  private final Map<Service, Account> accounts = new LinkedHashMap<>();

  /**
   * What happened to a subscriber since the previous judgement.
   *
   * @param published the events that were published in that time, after the subscriber was ready
   * @param verdict the verdict on its whole history
   */
  record Result(
      Service subscriber,
      long published,
      long delivered,
      long missed,
      long repaired,
      Verdict verdict) {

    /** Returns the lost events. The events after its death are not due to a killed subscriber. */
    long lost() {
      return subscriber.isKilled() ? 0 : verdict.lost();
    }

    /** Returns whether the history is correct. It may have gaps that were reported exactly. */
    boolean isCorrect() {
      return subscriber.isKilled()
          ? verdict.duplicated() + verdict.reordered() + verdict.invented() + verdict.unannounced()
              == 0
          : verdict.isCorrect();
    }
  }

  private static final class Account {
    final HistoryChecker.Subscriber history;

    /** For each publisher, the number of its events from before the subscriber was ready. */
    final Map<String, Integer> earlier = new HashMap<>();

    long published;
    long delivered;
    long missed;
    long repaired;
    boolean closed;

    Account(HistoryChecker.Subscriber history) {
      this.history = history;
    }
  }

  /** Reads what the services have recorded since the previous call. No publisher may be active. */
  List<Result> judge(List<Service> services) {
    for (Service service : services) {
      if (service.publisher == 0) {
        accounts.computeIfAbsent(service, this::open).published = 0;
      }
    }
    services.stream().filter(service -> service.publisher > 0).forEach(this::readPublisher);
    // The end of a killed publisher's stream depends on all subscribers, so all are read first.
    accounts.forEach(DeliveryHistory::readDeliveries);
    return accounts.entrySet().stream()
        .filter(each -> !each.getValue().closed)
        .map(each -> settle(each.getKey(), each.getValue()))
        .toList();
  }

  private Account open(Service subscriber) {
    var account = new Account(checker.subscriber(subscriber.name));
    // All events of earlier trials were published before this subscriber was started.
    publishers.forEach(name -> account.earlier.put(name, checker.publisher(name).count()));
    return account;
  }

  private void readPublisher(Service service) {
    String name = nameOf(service.publisher);
    publishers.add(name);
    HistoryChecker.Publisher publisher = checker.publisher(name);
    service.history.readNew(
        line -> {
          var entry = DeliveryEntry.parse(line);
          int number = publisher.published(entry.digest());
          accounts.forEach(
              (subscriber, account) -> {
                if (entry.value() - subscriber.readyNanos() < 0) {
                  account.earlier.put(name, number);
                } else {
                  account.published++;
                }
              });
        });
    if (service.isKilled()) {
      publisher.killed();
    }
  }

  private static Result settle(Service subscriber, Account account) {
    Verdict verdict = account.history.verdict();
    var result =
        new Result(
            subscriber,
            account.published,
            verdict.delivered() - account.delivered,
            verdict.missed() - account.missed,
            subscriber.get("repaired") - account.repaired,
            verdict);
    account.delivered = verdict.delivered();
    account.missed = verdict.missed();
    account.repaired = subscriber.get("repaired");
    account.closed = subscriber.isKilled();
    return result;
  }

  private static void readDeliveries(Service subscriber, Account account) {
    account.earlier.forEach(account.history::joinedAfter);
    subscriber.history.readNew(
        line -> {
          var entry = DeliveryEntry.parse(line);
          if (entry.publisher() == DeliveryEntry.MISSED) {
            account.history.missed(entry.value());
          } else {
            account.history.delivered(nameOf(entry.publisher()), entry.value(), entry.digest());
          }
        });
  }

  private static String nameOf(int publisher) {
    return "publisher " + publisher;
  }
}
