package io.kaiku.leaf.core;

import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import java.util.List;

/**
 * Limits the events that a request for a page wants, and adapts that number as in TCP's slow start.
 * A keeper would begin with 256 KiB. On a slow link that takes longer than a lease lasts, so the
 * page would be discarded on arrival, again and again. Not thread-safe.
 */
public final class ReadPacer {
  private static final int FIRST_EVENTS = 8;
  private static final int MAX_EVENTS = 4_096;
  private static final long FAST_MS = 1_000;
  private static final long SLOW_MS = 2_500;

  private int events = FIRST_EVENTS;
  private long request;
  private long sentMs;

  /** Returns the request to send in place of this one. It keeps the streams that come first. */
  public Read limit(Read read, long nowMs) {
    if (read.wants().isEmpty()) {
      return read;
    }
    if (request != 0 && nowMs - sentMs > SLOW_MS) {
      events = Math.max(1, events / 2);
    }
    request = read.request();
    sentMs = nowMs;
    int each = Math.max(1, events / read.wants().size());
    List<Want> wants =
        read.wants().stream()
            .limit(events)
            .map(
                want ->
                    new Want(
                        want.stream(),
                        want.first(),
                        Math.min(want.last(), want.first() + each - 1)))
            .toList();
    return new Read(
        read.client(), request, read.version(), false, read.cursor(), wants, read.waitMs(), 0);
  }

  /** Takes note of the end of a page. */
  public void onPage(Page page, long nowMs) {
    if (page.request() == request && nowMs - sentMs <= SLOW_MS) {
      request = 0;
      events = nowMs - sentMs < FAST_MS ? Math.min(MAX_EVENTS, 2 * events) : events;
    }
  }
}
