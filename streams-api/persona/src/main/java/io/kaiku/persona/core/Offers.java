package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.Map;

/** The part of {@link Signalling} that publishes the local offers and verifies remote ones. */
final class Offers {
  /** The number of offers per second and channel whose signatures are verified. */
  static final int VERIFICATIONS_PER_SECOND = 200;

  private static final int MAX_REMEMBERED = 1_024;

  private record Own(SignalCommand.Offer offer, long generation) {}

  private record Key(PeerId persona, String service) {}

  private final Identity self;
  private final WorkLimiter verifications = new WorkLimiter(VERIFICATIONS_PER_SECOND);
  private final Map<String, Own> own = new LinkedHashMap<>();
  private final LruMap<Key, Long> latestIssuedMs = new LruMap<>(MAX_REMEMBERED);
  private long lastGeneration;

  Offers(Identity self) {
    this.self = self;
  }

  void add(SignalCommand.Offer offer, long nowMs, Outbox<Void, SignalTimer, SignalEvent> out) {
    own.put(offer.service(), new Own(offer, ++lastGeneration));
    for (ChannelRoute route : offer.routes()) {
      publish(new SignalTimer.Republish(offer.service(), lastGeneration, route), nowMs, out);
    }
  }

  void withdraw(String service) {
    own.remove(service);
  }

  /** Publishes an offer that is still in force, and again after half of its lifetime. */
  void publish(
      SignalTimer.Republish timer, long nowMs, Outbox<Void, SignalTimer, SignalEvent> out) {
    Own current = own.get(timer.service());
    if (current != null && current.generation == timer.generation()) {
      var offer =
          new SignedOffer(current.offer.card(), timer.service(), current.offer.terms(), nowMs);
      out.emit(new SignalEvent.Publish(Bytes.EMPTY, timer.route(), offer.encode(self)));
      out.after(timer.route().lifetimeMs() / 2, timer);
    }
  }

  void receive(
      ChannelRoute route, Bytes message, long nowMs, Outbox<Void, SignalTimer, SignalEvent> out)
      throws MalformedException {
    if (!verifications.take(route, nowMs)) {
      out.emit(new SignalEvent.Dropped(SignalEvent.Cause.RATE_LIMITED));
      return;
    }
    SignedOffer offer = SignedOffer.decode(message);
    var key = new Key(offer.card().id(), offer.service());
    if (!route.isCurrent(offer.issuedMs(), nowMs) || offer.card().content().expiresMs() <= nowMs) {
      out.emit(new SignalEvent.Dropped(SignalEvent.Cause.EXPIRED));
    } else if (latestIssuedMs.get(key).orElse(Long.MIN_VALUE) >= offer.issuedMs()) {
      out.emit(new SignalEvent.Dropped(SignalEvent.Cause.REPEATED));
    } else if (!key.persona.equals(self.peerId())) {
      latestIssuedMs.put(key, offer.issuedMs());
      out.emit(new SignalEvent.Offered(offer));
    }
  }
}
