package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.payments.core.Terms;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts the tariffs that fit its budget, and signs receipts for what arrives. Thread-safe. */
final class Buyer {

  private static final Logger LOG = LoggerFactory.getLogger(Buyer.class);
  private static final long SETUP_MS = 30_000;

  /**
   * A receipt is signed after this part of a step, so that it arrives before the credit is used up.
   */
  private static final int RECEIPTS_PER_STEP = 4;

  /** Fewer units wait this long for their receipt. */
  private static final long DELAY_MS = 250;

  private final ProtocolContext context;
  private final ReceiptFiles files;
  private final Budget budget;
  private final Set<Purchase> purchases = ConcurrentHashMap.newKeySet();

  /** What may still be spent, by currency. */
  static final class Budget {
    private final Map<String, Long> remaining;

    /** Closes the purchases of an earlier run, and deducts all that were ever made. */
    Budget(Map<String, Long> totals, ReceiptFiles files) throws IOException {
      for (String id : files.openIds()) {
        files.close(id, files.read(id));
      }
      Map<String, Long> spent = files.closedTotals();
      remaining = new HashMap<>(totals);
      remaining.replaceAll(
          (currency, total) -> Math.max(0, total - spent.getOrDefault(currency, 0L)));
    }

    synchronized long remaining(String currency) {
      return remaining.getOrDefault(currency, 0L);
    }

    synchronized boolean spend(String currency, long amount) {
      boolean isCovered = amount <= remaining(currency);
      if (isCovered) {
        remaining.merge(currency, -amount, Long::sum);
      }
      return isCovered;
    }
  }

  Buyer(ProtocolContext context, ReceiptFiles files, Budget budget) {
    this.context = context;
    this.files = files;
    this.budget = budget;
  }

  /** Opens a paid substream, or yields empty if the remote peer does not sell the protocol. */
  CompletionStage<Optional<Substream>> open(
      Connection connection, String protocol, Payments.Item limit) {
    return context
        .swarm()
        .openOn(connection, Payments.RECEIPTS)
        .thenCompose(
            substream -> negotiate(new FramedStream(substream, Terms.MAX_BYTES), protocol, limit))
        .exceptionallyCompose(
            failure ->
                SwarmException.causeOf(failure) instanceof TransportException.NegotiationFailed
                    ? CompletableFuture.completedStage(Optional.empty())
                    : CompletableFuture.failedStage(failure));
  }

  private CompletionStage<Optional<Substream>> negotiate(
      FramedStream control, String protocol, Payments.Item limit) {
    var unusedDeadline = control.deadline(context.tools().alarms(), SETUP_MS);
    control.write(Bytes.utf8(protocol));
    return control
        .read(offer -> offer.isEmpty() ? Optional.<Terms>empty() : Optional.of(Terms.decode(offer)))
        .thenCompose(
            offer ->
                offer.isEmpty()
                    ? CompletableFuture.completedStage(Optional.<Substream>empty())
                    : accept(control, offer.get(), protocol, limit))
        .whenComplete(
            (opened, failure) -> {
              if (failure != null || opened.isEmpty()) {
                control.reset(ErrorCode.NO_ERROR);
              }
            });
  }

  private CompletionStage<Optional<Substream>> accept(
      FramedStream control, Terms terms, String protocol, Payments.Item limit) {
    Tariff max = limit.tariff();
    String objection = null;
    if (!terms.seller().equals(control.connection().remotePeer())
        || !terms.protocol().equals(protocol)
        || terms.units() != 0) {
      objection = "its offer is for something else";
    } else if (!terms.currency().equals(max.currency)
        || terms.costsMoreThan(max.price, max.perUnits)) {
      objection =
          "it charges "
              + Tariff.of(terms.price(), terms.currency(), terms.perUnits())
              + ", and this peer pays at most "
              + max;
    } else if (budget.remaining(terms.currency()) == 0) {
      objection = "it charges, and the budget in " + terms.currency() + " is used up";
    }
    if (objection != null) {
      return CompletableFuture.failedStage(
          new KaikuException.Misconfigured(
              "payments",
              objection,
              "change the tariff or the budget of this buyer, or use another seller"));
    }
    return context
        .swarm()
        .openOn(control.connection(), Payments.GOODS)
        .thenApply(
            substream -> {
              var goods = new FramedStream(substream, 0);
              goods.write(terms.id());
              control.clearDeadline();
              return Optional.of(
                  new Purchase(control, goods, terms, limit.goods().measure).start());
            });
  }

  /** Ends all purchases. The result completes when their sellers have the last receipts. */
  CompletionStage<Void> endAll() {
    List<Purchase> open = List.copyOf(purchases);
    open.forEach(Purchase::end);
    return CompletableFuture.allOf(
        open.stream().map(purchase -> purchase.paid).toArray(CompletableFuture[]::new));
  }

  /** The purchase of one substream. */
  private final class Purchase {
    private final FramedStream control;
    private final Substream goods;
    private final Terms terms;
    private final Goods.Measure measure;

    /** The bytes that were sent since the seller has last responded. */
    private final AtomicLong unanswered = new AtomicLong();

    private final Semaphore changes = new Semaphore(0);
    private final CompletableFuture<Void> paid = new CompletableFuture<>();
    private volatile boolean isRead;

    // The monitor guards the following fields.
    private long units;
    private long signedUnits;
    private boolean hasEnded;

    Purchase(FramedStream control, Substream goods, Terms terms, Goods.Measure measure) {
      this.control = control;
      this.goods = goods;
      this.terms = terms;
      this.measure = measure;
    }

    Substream start() {
      // The seller sends nothing more, so this read ends when it takes no more receipts.
      var unusedEnd =
          control
              .read()
              .whenComplete(
                  (frame, failure) -> {
                    if (!hasEnded()) {
                      goods.reset(ErrorCode.GATED);
                    }
                  });
      var unused =
          goods
              .closed()
              .thenAccept(
                  closed -> {
                    if (!closed.finished()) {
                      end();
                    } else if (!isRead) {
                      var unusedTimer =
                          context
                              .tools()
                              .alarms()
                              .in(
                                  SETUP_MS,
                                  () -> {
                                    if (!isRead) {
                                      end();
                                    }
                                  });
                    }
                  });
      purchases.add(this);
      Thread.ofVirtual().name("kaiku-receipts").start(this::signReceipts);
      boolean countsUploads = measure == Goods.Measure.UPLOAD || measure == Goods.Measure.BOTH_WAYS;
      return new PaidSubstream(
          goods,
          terms.protocol(),
          subscriber -> {
            isRead = true;
            goods.inbound().subscribe(new Tap(subscriber, this::onReceived, this::end));
          },
          countsUploads
              ? new Tap(goods.outbound(), bytes -> unanswered.addAndGet(bytes) > 0, () -> {})
              : goods.outbound());
    }

    /** Returns whether the budget covers some bytes, and otherwise ends the substream. */
    private boolean onReceived(int bytes) {
      synchronized (this) {
        long total =
            switch (measure) {
              case DOWNLOAD -> units + bytes;
              case UPLOAD -> units + unanswered.getAndSet(0);
              case BOTH_WAYS -> units + unanswered.getAndSet(0) + bytes;
              case REQUESTS -> 1;
            };
        if (!hasEnded
            && budget.spend(terms.currency(), terms.amountOf(total) - terms.amountOf(units))) {
          boolean wasQuiet = units == signedUnits;
          boolean wasDue = isDue();
          units = total;
          if (wasQuiet || (!wasDue && isDue())) {
            changes.release();
          }
          return true;
        }
      }
      if (!hasEnded()) {
        context.tools().counters().count("budget.used_up");
        context
            .tools()
            .log()
            .warn(
                "budget.used_up",
                terms.seller(),
                () ->
                    "a substream of "
                        + terms.protocol()
                        + " ends, because the budget in "
                        + terms.currency()
                        + " does not cover its next bytes");
      }
      end();
      goods.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return false;
    }

    private synchronized boolean isDue() {
      return hasEnded || units - signedUnits >= Math.max(1, terms.step() / RECEIPTS_PER_STEP);
    }

    private synchronized boolean hasEnded() {
      return hasEnded;
    }

    private synchronized void end() {
      hasEnded = true;
      changes.release();
    }

    /** Stores each receipt before it sends it, so that the budget counts it after a crash. */
    private void signReceipts() {
      // The seller chooses the ID of a sale, so it could name the file of another one.
      String id = UUID.randomUUID().toString();
      SignedReceipt latest = null;
      try {
        for (boolean isLast = false; !isLast; ) {
          changes.acquire();
          changes.drainPermits();
          var unused = isDue() || changes.tryAcquire(DELAY_MS, TimeUnit.MILLISECONDS);
          long total;
          synchronized (this) {
            isLast = hasEnded;
            total = units;
            signedUnits = units;
          }
          if (total > (latest == null ? 0 : latest.units())) {
            latest = SignedReceipt.sign(context.self().identity(), terms.withUnits(total));
            files.put(id, latest);
            control.write(latest.envelope.encoded());
          }
        }
        control.closeWrite();
        var unusedDeadline = control.deadline(context.tools().alarms(), SETUP_MS);
        if (latest != null) {
          files.close(id, latest);
        }
      } catch (IOException | InterruptedException e) {
        LOG.error(
            "the purchase from {} stops, because a receipt cannot be stored", terms.seller(), e);
        control.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      } finally {
        var unused =
            control
                .closed()
                .thenRun(
                    () -> {
                      purchases.remove(this);
                      paid.complete(null);
                    });
      }
    }
  }

  /** Passes on the chunks that a test accepts, and reports when no more will pass. */
  private static final class Tap implements Flow.Subscriber<Bytes> {
    private final Flow.Subscriber<? super Bytes> target;
    private final IntPredicate accepts;
    private final Runnable onEnd;
    private boolean isCut;

    Tap(Flow.Subscriber<? super Bytes> target, IntPredicate accepts, Runnable onEnd) {
      this.target = target;
      this.accepts = accepts;
      this.onEnd = onEnd;
    }

    @Override
    public void onSubscribe(Flow.Subscription source) {
      target.onSubscribe(
          new Flow.Subscription() {
            @Override
            public void request(long chunks) {
              source.request(chunks);
            }

            @Override
            public void cancel() {
              source.cancel();
              onEnd.run();
            }
          });
    }

    @Override
    public void onNext(Bytes chunk) {
      if (isCut) {
        return;
      } else if (chunk.isEmpty() || accepts.test(chunk.size())) {
        target.onNext(chunk);
      } else {
        // The reset comes too late if the rest of the substream has already arrived.
        onError(
            new SubstreamResetException(
                new End(
                    End.By.US,
                    ErrorCode.RESOURCE_LIMIT_EXCEEDED,
                    "the budget does not cover its next bytes")));
        isCut = true;
      }
    }

    @Override
    public void onError(Throwable cause) {
      if (!isCut) {
        onEnd.run();
        target.onError(cause);
      }
    }

    @Override
    public void onComplete() {
      if (!isCut) {
        onEnd.run();
        target.onComplete();
      }
    }
  }
}
