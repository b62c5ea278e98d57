package io.kaiku.nats.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class PullQueuePropertyTest {
  /** A client's account of one pull. */
  private static final class Account {
    final PullQueue.Limits limits;
    final List<String> statuses = new ArrayList<>();
    long messages;
    long bytes;
    int removals;
    boolean isReady = true;

    Account(PullQueue.Limits limits) {
      this.limits = limits;
    }
  }

  private static final class Clients implements PullQueue.Receivers<Account> {
    @Override
    public boolean isGone(Account account) {
      return false;
    }

    @Override
    public boolean isReady(Account account) {
      return account.isReady;
    }

    @Override
    public void sendStatus(Account account, HeaderBlock status) {
      account.statuses.add(status.status());
      if (!status.status().startsWith("404")) {
        assertThat(status.get("Nats-Pending-Messages"))
            .isEqualTo("" + (account.limits.batch() - account.messages));
        assertThat(status.get("Nats-Pending-Bytes"))
            .isEqualTo("" + Math.max(0, account.limits.maxBytes() - account.bytes));
      }
    }

    @Override
    public void sendHeartbeat(Account account) {
      assertThat(account.statuses).isEmpty();
    }

    @Override
    public void onRemoved(Account account) {
      account.removals++;
    }
  }

  @Test
  void eachPullIsFilledOrEndsWithOneStatusThatBalancesItsAccount() {
    SeedRunner.each(
        300,
        seed -> {
          var random = new SplittableRandom(seed);
          var queue = new PullQueue<>(new Clients());
          List<Account> accounts = new ArrayList<>();
          for (long nowMs = 0; nowMs < 2_000; nowMs += random.nextInt(20)) {
            if (random.nextInt(8) == 0) {
              var limits =
                  new PullQueue.Limits(
                      1 + random.nextInt(10),
                      100L * random.nextInt(4),
                      200L * random.nextInt(3),
                      100L * random.nextInt(2),
                      random.nextBoolean());
              accounts.add(new Account(limits));
              queue.add(accounts.getLast(), limits, nowMs);
            }
            accounts.forEach(account -> account.isReady = random.nextInt(4) > 0);
            int size = 25 * (1 + random.nextInt(4));
            Account chosen = random.nextBoolean() ? queue.choose(size) : null;
            if (chosen != null) {
              assertThat(chosen.isReady && chosen.statuses.isEmpty()).isTrue();
              chosen.messages++;
              chosen.bytes += size;
              queue.onDelivered(size, nowMs);
            }
            assertThat(
                    queue.advance(List.of(PullQueue.Supply.values()).get(random.nextInt(3)), nowMs))
                .isGreaterThan(nowMs);
          }
          queue.endAll("409 Consumer Deleted");

          for (Account account : accounts) {
            boolean isFilled =
                account.messages == account.limits.batch()
                    && account.bytes >= account.limits.maxBytes();
            assertThat(account.statuses).hasSize(isFilled ? 0 : 1);
            assertThat(account.removals).isOne();
            assertThat(account.messages).isLessThanOrEqualTo(account.limits.batch());
            assertThat(account.limits.maxBytes() == 0 || account.bytes <= account.limits.maxBytes())
                .isTrue();
          }
        });
  }

  @Test
  void aBlockEndsOnlyAPullThatHasHadAMessage() {
    var queue = new PullQueue<>(new Clients());
    var served = new Account(new PullQueue.Limits(10, 0, 30_000, 0, false));
    var idle = new Account(served.limits);
    queue.add(served, served.limits, 0);
    queue.add(idle, idle.limits, 0);
    queue.choose(1).messages++;
    queue.onDelivered(1, 0);

    assertThat(queue.advance(PullQueue.Supply.BLOCKED, PullQueue.QUIET_MS)).isEqualTo(30_000);
    assertThat(served.statuses).containsExactly("408 Request Timeout");
    assertThat(idle.statuses).isEmpty();
  }
}
