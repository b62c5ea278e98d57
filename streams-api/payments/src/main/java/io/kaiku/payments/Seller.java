package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.Tolls;
import io.kaiku.payments.core.BuyerCredit;
import io.kaiku.payments.core.Terms;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Offers tariffs, and serves a buyer's substreams while its receipts arrive. Thread-safe. */
final class Seller {

  private static final Logger LOG = LoggerFactory.getLogger(Seller.class);

  /** The time that a buyer has for each step up to the start of the substream. */
  private static final long SETUP_MS = 30_000;

  /** Beyond this many accounts, those of absent buyers are forgotten even if they have not paid. */
  private static final int MAX_ACCOUNTS = 65_536;

  private final ProtocolContext context;
  private final Map<String, Payments.Item> sold;
  private final Settler settler;
  private final SecureRandom random = new SecureRandom();

  /**
   * The sales whose substream has yet to arrive. Each has a substream of receipts, which bounds
   * them.
   */
  private final Map<Bytes, Sale> offered = new ConcurrentHashMap<>();

  private final Map<AccountKey, Account> accounts = new ConcurrentHashMap<>();

  private record AccountKey(PeerId buyer, Goods goods) {}

  /** Its credit is guarded by its monitor. */
  private static final class Account {
    final BuyerCredit credit;
    final Set<Sale> sales = ConcurrentHashMap.newKeySet();
    Registration timer = () -> {};

    Account(long step) {
      credit = new BuyerCredit(step);
    }

    void wake() {
      sales.forEach(Sale::wake);
    }
  }

  Seller(ProtocolContext context, Map<String, Payments.Item> sold, Settler settler) {
    this.context = context;
    this.sold = sold;
    this.settler = settler;
  }

  void onReceipts(Substream substream) {
    var control = new FramedStream(substream, SignedEnvelope.MAX_SIZE);
    var unusedDeadline = control.deadline(context.tools().alarms(), SETUP_MS);
    var unused =
        control
            .read()
            .whenComplete(
                (request, failure) -> {
                  Payments.Item item = failure == null ? sold.get(request.utf8()) : null;
                  if (failure != null) {
                    control.reset(ErrorCode.PROTOCOL_VIOLATION);
                  } else if (item == null || !Tolls.isServed(context.swarm(), request.utf8())) {
                    control.write(Bytes.EMPTY);
                    control.closeWrite();
                    var unusedEnd = control.read();
                  } else {
                    new Sale(control, item, request.utf8()).start();
                  }
                });
  }

  void onGoods(Substream substream) {
    var stream = new FramedStream(substream, Terms.ID_BYTES);
    var unusedDeadline = stream.deadline(context.tools().alarms(), SETUP_MS);
    var unused =
        stream
            .read()
            .whenComplete(
                (id, failure) -> {
                  Sale sale = failure == null ? offered.get(id) : null;
                  if (sale != null
                      && sale.control.connection().equals(substream.connection())
                      && offered.remove(id, sale)) {
                    stream.clearDeadline();
                    sale.serve(stream);
                  } else {
                    stream.reset(ErrorCode.GATED);
                  }
                });
  }

  private long nowMs() {
    return context.tools().clock().nowMs();
  }

  /**
   * Continues the sales of an account whenever a debt lapses, and forgets it when nothing is left
   * to remember.
   */
  private void review(AccountKey key) {
    accounts.computeIfPresent(
        key,
        (same, account) -> {
          synchronized (account) {
            account.timer.close();
            account
                .credit
                .untilLapseMs(nowMs())
                .ifPresent(
                    delayMs ->
                        account.timer = context.tools().alarms().in(delayMs, () -> review(key)));
            account.wake();
            boolean isRemembered = account.credit.isSuspect() && accounts.size() < MAX_ACCOUNTS;
            return account.sales.isEmpty() && account.credit.isIdle(nowMs()) && !isRemembered
                ? null
                : account;
          }
        });
  }

  /** The sale of one substream. */
  private final class Sale {
    final FramedStream control;
    private final AccountKey key;
    private final Account account;
    private final BuyerCredit.Use use;
    private final Terms terms;
    private final List<CreditValve> valves = new CopyOnWriteArrayList<>();
    private volatile @Nullable Substream goods;
    private volatile boolean isCounted;

    Sale(FramedStream control, Payments.Item item, String protocol) {
      this.control = control;
      this.key = new AccountKey(control.connection().remotePeer(), item.goods());
      byte[] id = new byte[Terms.ID_BYTES];
      random.nextBytes(id);
      Tariff tariff = item.tariff();
      long step = tariff.step == 0 ? item.goods().defaultStep : tariff.step;
      this.terms =
          new Terms(
              Bytes.wrap(id),
              context.localPeer(),
              protocol,
              tariff.currency,
              tariff.price,
              tariff.perUnits,
              step,
              0);
      this.account =
          accounts.compute(
              key,
              (same, known) -> {
                Account current = known != null ? known : new Account(step);
                current.sales.add(this);
                return current;
              });
      synchronized (account) {
        this.use = account.credit.open();
      }
    }

    void start() {
      offered.put(terms.id(), this);
      settler.onOpened(terms.id().hex());
      control.write(terms.encode());
      Thread.ofVirtual().name("kaiku-receipts").start(this::takeReceipts);
    }

    /** Stores each receipt before it gives credit for it. */
    private void takeReceipts() {
      try {
        while (true) {
          SignedReceipt receipt = SignedReceipt.open(control.read().toCompletableFuture().join());
          if (!receipt.buyer().equals(key.buyer) || !receipt.terms.withUnits(0).equals(terms)) {
            throw new MalformedException("it is for another sale");
          }
          if (receipt.units() > use.paid()) {
            settler.store(terms.id().hex(), receipt);
            synchronized (account) {
              use.pay(receipt.units());
            }
            context.tools().counters().count("receipt.stored");
            account.wake();
          }
        }
      } catch (CompletionException ended) {
        control.closeWrite();
      } catch (MalformedException e) {
        context.tools().counters().count("receipt.invalid");
        context.tools().log().note("receipt.invalid", key.buyer, e::getMessage);
        control.reset(ErrorCode.PROTOCOL_VIOLATION);
      } catch (IOException e) {
        LOG.error("the service to {} stops, because its receipt cannot be stored", key.buyer, e);
        control.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      } finally {
        end();
      }
    }

    private void end() {
      offered.remove(terms.id());
      var unusedDeadline = control.deadline(context.tools().alarms(), SETUP_MS);
      synchronized (account) {
        use.close(nowMs());
      }
      account.sales.remove(this);
      wake();
      settler.onEnded(terms.id().hex());
      review(key);
    }

    void wake() {
      try {
        control.connection().loop().execute(() -> valves.forEach(CreditValve::wake));
      } catch (RejectedExecutionException stopped) {
        return; // The substream has ended with its transport.
      }
    }

    /** Returns how many units may be delivered. Without further receipts, it ends the substream. */
    private int take(int units, long reserve) {
      long taken;
      synchronized (account) {
        taken = use.take(units, reserve, nowMs());
      }
      if (taken < 0) {
        Objects.requireNonNull(goods).reset(ErrorCode.GATED);
      }
      return (int) Math.max(0, taken);
    }

    private int takeUpload(int bytes) {
      return switch (key.goods.measure) {
        case DOWNLOAD -> bytes;
        case UPLOAD -> take(bytes, 0);
        // The buyer pays for its bytes when others arrive, so those need credit too.
        case BOTH_WAYS -> take(bytes, terms.step() / 2);
        case REQUESTS -> {
          isCounted = isCounted || take(1, 0) == 1;
          yield isCounted ? bytes : 0;
        }
      };
    }

    private CreditValve valveTo(Flow.Subscriber<? super Bytes> target, IntUnaryOperator credit) {
      var valve = new CreditValve(target, credit);
      valves.add(valve);
      return valve;
    }

    void serve(Substream stream) {
      goods = stream;
      control.clearDeadline();
      Goods.Measure measure = key.goods.measure;
      Flow.Subscriber<Bytes> outbound =
          measure == Goods.Measure.DOWNLOAD || measure == Goods.Measure.BOTH_WAYS
              ? valveTo(stream.outbound(), bytes -> take(bytes, 0))
              : stream.outbound();
      Flow.Publisher<Bytes> inbound =
          measure == Goods.Measure.DOWNLOAD
              ? stream.inbound()
              : subscriber -> stream.inbound().subscribe(valveTo(subscriber, this::takeUpload));
      Tolls.pass(context.swarm(), new PaidSubstream(stream, terms.protocol(), inbound, outbound));
    }
  }
}
