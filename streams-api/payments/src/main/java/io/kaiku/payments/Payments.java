package io.kaiku.payments;

import com.typesafe.config.Config;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.net.Transport;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.storage.OwnerOnly;
import io.kaiku.node.swarm.Tolls;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerExtension;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.jspecify.annotations.Nullable;

/**
 * What one peer sells and buys. A seller serves while it gets signed receipts, and a buyer signs
 * for what it gets within a budget. The application opens and serves its substreams as usual.
 * Thread-safe.
 *
 * <pre>{@code
 * PeerBuilder builder = Peer.builder();
 * Payments payments =
 *     Payments.builder(directory)
 *         .sell(Goods.protocol("/weather/1.0.0"), Tariff.of(5, "credits", 1_000_000))
 *         .addTo(builder);
 * }</pre>
 */
public final class Payments {

  static final String RECEIPTS = "/kaiku/receipts/1.0.0";
  static final String GOODS = "/kaiku/paid/1.0.0";

  private final Path directory;
  private final Map<String, Item> sold;
  private final Map<String, Item> bought;
  private final Map<String, Long> budgets;
  private volatile @Nullable Stores stores;
  private volatile @Nullable Settler settler;

  record Item(Goods goods, Tariff tariff) {}

  private record Stores(
      FileChannel lock, ReceiptFiles sales, ReceiptFiles purchases, Buyer.Budget budget) {}

  private Payments(Builder builder) {
    this.directory = builder.directory;
    this.sold = Map.copyOf(builder.sold);
    this.bought = Map.copyOf(builder.bought);
    this.budgets = Map.copyOf(builder.budgets);
  }

  /** Returns a builder for a peer that keeps its receipts in a directory of their own. */
  public static Builder builder(Path directory) {
    return new Builder(directory);
  }

  /**
   * Starts to settle the receipts of the running peer's sales, including those of earlier runs.
   * Until then, they wait in the directory.
   */
  public void settleWith(Settlement settlement) {
    running(settler).start(Objects.requireNonNull(settlement, "settlement"));
  }

  /** Returns what the running peer may still spend in a currency. */
  public long remaining(String currency) {
    return running(stores).budget.remaining(currency);
  }

  private static <T> T running(@Nullable T part) {
    if (part == null) {
      throw new IllegalStateException("the peer of these payments has not been started");
    }
    return part;
  }

  /**
   * A builder for {@link Payments}. Not thread-safe. Its methods throw {@link
   * KaikuException.Misconfigured}.
   */
  public static final class Builder {
    private final Path directory;
    private final Map<String, Item> sold = new HashMap<>();
    private final Map<String, Item> bought = new HashMap<>();
    private final Map<String, Long> budgets = new HashMap<>();

    private Builder(Path directory) {
      this.directory = Objects.requireNonNull(directory, "directory");
    }

    /**
     * Serves some goods only to the peers that pay for them. The peer must also provide them as
     * usual.
     */
    public Builder sell(Goods goods, Tariff tariff) {
      if (tariff.step != 0 && tariff.step < goods.minStep) {
        throw new KaikuException.Misconfigured(
            "sell", "the step of " + goods + " is too small", "use at least " + goods.minStep);
      }
      goods.protocols.forEach(protocol -> sold.put(protocol, new Item(goods, tariff)));
      return this;
    }

    /**
     * Pays the peers that sell some goods at no more than a tariff. Other peers serve them for
     * free, as before.
     */
    public Builder buy(Goods goods, Tariff atMost) {
      goods.protocols.forEach(protocol -> bought.put(protocol, new Item(goods, atMost)));
      return this;
    }

    /**
     * Limits the sum of all receipts in a currency that this directory ever signs, also across
     * restarts.
     */
    public Builder budget(long total, String currency) {
      if (total < 0) {
        throw new KaikuException.Misconfigured("budget", "the budget is negative", "use 0 or more");
      }
      budgets.put(currency, total);
      return this;
    }

    /**
     * Adds the payments to the builder of one peer. They are in effect before that peer listens.
     */
    public Payments addTo(PeerBuilder peer) {
      for (Item item : bought.values()) {
        if (!budgets.containsKey(item.tariff.currency)) {
          throw new KaikuException.Misconfigured(
              "budget", "there is no budget in " + item.tariff.currency, "state one with budget");
        }
      }
      var payments = new Payments(this);
      peer.protocol(payments.new PaymentsModule());
      return payments;
    }
  }

  /** Its actor only marks the peer's life, because the bytes of a sale pass through no mailbox. */
  private final class PaymentsModule implements PeerExtension<Runnable> {
    private volatile @Nullable Buyer buying;

    @Override
    public String name() {
      return "payments";
    }

    @Override
    public List<String> protocols() {
      return sold.isEmpty() ? List.of() : List.of(RECEIPTS, GOODS);
    }

    @Override
    public void configure(Config kaiku) {
      FileChannel lock = null;
      try {
        OwnerOnly.createDirectories(directory);
        lock =
            FileChannel.open(
                directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        if (lock.tryLock() == null) {
          throw new OverlappingFileLockException();
        }
        var purchases = new ReceiptFiles(directory.resolve("bought"));
        stores =
            new Stores(
                lock,
                new ReceiptFiles(directory.resolve("sold")),
                purchases,
                new Buyer.Budget(budgets, purchases));
      } catch (IOException | UncheckedIOException | OverlappingFileLockException e) {
        release(lock);
        String problem =
            e instanceof OverlappingFileLockException ? "another peer uses it" : Causes.describe(e);
        throw Causes.attach(
            new KaikuException.Misconfigured(
                "payments",
                "cannot keep receipts in " + directory + ": " + problem,
                "give each peer a directory of its own in which it may write, and restore a damaged"
                    + " file from a copy"),
            e);
      }
    }

    /** It adds no transport, but this is the only call that precedes the listeners. */
    @Override
    public Optional<Transport> transport(ProtocolContext context) {
      Stores open = running(stores);
      var sales = new Settler(open.sales, context.tools().alarms());
      settler = sales;
      if (!sold.isEmpty()) {
        var seller = new Seller(context, sold, sales);
        sold.keySet().forEach(protocol -> Tolls.guard(context.swarm(), protocol));
        var unusedReceipts = context.swarm().handle(List.of(RECEIPTS), seller::onReceipts);
        var unusedGoods = context.swarm().handle(List.of(GOODS), seller::onGoods);
      }
      var buyer = new Buyer(context, open.purchases, open.budget);
      buying = buyer;
      bought.forEach(
          (protocol, limit) ->
              Tolls.openBy(
                  context.swarm(),
                  protocol,
                  connection -> buyer.open(connection, protocol, limit)));
      return Optional.empty();
    }

    @Override
    public Optional<Runnable> farewell(Runnable flushed) {
      return Optional.of(
          () -> {
            var unused = running(buying).endAll().thenRun(flushed);
          });
    }

    @Override
    public Behavior<Runnable> behavior(ProtocolContext context) {
      return Behaviors.receive(Runnable.class)
          .onAnyMessage(
              task -> {
                task.run();
                return Behaviors.same();
              })
          .onSignal(
              PostStop.class,
              stopped -> {
                running(settler).stop();
                release(running(stores).lock);
                return Behaviors.same();
              })
          .build();
    }

    @Override
    public void started(Peer peer) {}

    private static void release(@Nullable FileChannel lock) {
      try {
        if (lock != null) {
          lock.close();
        }
      } catch (IOException e) {
        throw new UncheckedIOException("cannot release the directory of receipts", e);
      }
    }
  }
}
