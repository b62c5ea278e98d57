package io.kaiku.payments.core;

import io.kaiku.kernel.limit.Saturating;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * What a seller has delivered to one buyer without a receipt, on all substreams of one kind of
 * goods. It never exceeds the step. What a substream leaves unpaid counts on as a debt, so a buyer
 * gains nothing by reopening it. A debt must lapse, because an honest buyer cannot sign for bytes
 * that were lost with a connection. That takes a minute, and twice as long for each step that has
 * been left unpaid before, beyond a tenth of what has been paid.
 */
public final class BuyerCredit {

  static final long DEBT_MS = 60_000;

  /** The longest debt lasts 17 hours. */
  private static final int MAX_DOUBLINGS = 10;

  private static final int PAID_PER_FORGIVEN = 10;

  private final long step;
  private int openUses;
  private long unpaid;

  /** The debts by the second at which they lapse. */
  private final NavigableMap<Long, Long> debts = new TreeMap<>();

  private long debt;

  /** The units that were left unpaid, less those that payments have made up for. */
  private long loss;

  public BuyerCredit(long step) {
    this.step = step;
  }

  /** The counters of one substream. */
  public final class Use {
    private long delivered;
    private long paid;
    private boolean isClosed;

    private Use() {}

    /**
     * Takes credit, and returns how many of the units may be delivered, or -1 after {@link #close}.
     *
     * @param reserve the part of the step that must remain
     */
    public long take(long units, long reserve, long nowMs) {
      if (isClosed) {
        return -1;
      }
      long taken = Math.clamp(step - reserve - unpaid - debtAt(nowMs), 0, units);
      update(delivered + taken, paid);
      return taken;
    }

    /** Returns the units of the highest receipt. */
    public long paid() {
      return paid;
    }

    /** Takes a receipt that has been stored. One that is not higher has no effect. */
    public void pay(long units) {
      if (!isClosed) {
        long owed = owed();
        update(delivered, Math.max(paid, units));
        loss = Math.max(0, loss - (owed - owed()) / PAID_PER_FORGIVEN);
      }
    }

    /** Ends the substream's receipts. Idempotent. */
    public void close(long nowMs) {
      if (!isClosed) {
        isClosed = true;
        openUses--;
        unpaid -= owed();
        if (owed() > 0) {
          debts.merge(
              Math.ceilDiv(nowMs + (DEBT_MS << Math.min(loss / step, MAX_DOUBLINGS)), 1_000),
              owed(),
              Long::sum);
          debt += owed();
          loss = Saturating.add(loss, owed());
        }
      }
    }

    private void update(long nowDelivered, long nowPaid) {
      unpaid -= owed();
      delivered = nowDelivered;
      paid = nowPaid;
      unpaid += owed();
    }

    private long owed() {
      return Math.max(0, delivered - paid);
    }
  }

  public Use open() {
    openUses++;
    return new Use();
  }

  /** Returns how long it takes until a debt lapses, if there is one. */
  public OptionalLong untilLapseMs(long nowMs) {
    return debtAt(nowMs) == 0
        ? OptionalLong.empty()
        : OptionalLong.of(1_000 * debts.firstKey() - nowMs);
  }

  /** Returns whether the buyer has left so much unpaid that its next debt lasts longer. */
  public boolean isSuspect() {
    return loss >= step;
  }

  /** Returns whether it has no substream and no debt. */
  public boolean isIdle(long nowMs) {
    return openUses == 0 && debtAt(nowMs) == 0;
  }

  private long debtAt(long nowMs) {
    while (debt > 0 && 1_000 * debts.firstKey() <= nowMs) {
      debt -= debts.pollFirstEntry().getValue();
    }
    return debt;
  }
}
