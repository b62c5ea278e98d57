package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.autonat.core.AutonatMessage.DataWanted;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Paid;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.reach.Port;
import java.net.InetAddress;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/**
 * Dials others when they ask for it, so that they know where they can be reached (libp2p specs:
 * autonat/autonat-v2.md). It is of no use against third parties: who has another host dialed sends
 * more than that costs, and few dials are made for anybody.
 */
public final class AutonatServer
    implements Machine<AutonatServer.Dialed, AutonatMessage, Void, AutonatServer.Dial> {
  private static final long MINUTE_MS = 60_000;
  private static final int LEAST_BYTES = 30_000;
  private static final int MOST_BYTES = 100_000;

  /** Addresses that are dialed for one question of the first version. */
  private static final int MOST_AT_ONCE = 4;

  /**
   * What is granted.
   *
   * @param perMinute dials a minute
   * @param perPeer of these, for one peer
   * @param atOnce questions of one peer that are dialed for at a time
   * @param isLocal whether private addresses are dialed, too
   */
  public record Grants(int perMinute, int perPeer, int atOnce, boolean isLocal) {}

  /**
   * Dial these; to be answered by {@link Dialed}.
   *
   * @param nonce to say at the one address of the second version; empty in the first
   */
  public record Dial(
      long question, int index, PeerId peer, List<Multiaddr> addresses, OptionalLong nonce) {}

  /** What came of a {@link Dial}. */
  public record Dialed(long question, AutonatMessage answer) {}

  private final Grants grants;
  private final RandomGenerator random;
  private final Map<PeerId, Optional<InetAddress>> connected = new LinkedHashMap<>();
  private final Map<PeerId, Integer> askedThisMinute = new LinkedHashMap<>();

  /** Dials that have to be paid first, the newest of them. */
  private final Map<Long, Dial> unpaid = new LinkedHashMap<>();

  private final Map<Long, PeerId> dialing = new LinkedHashMap<>();
  private long minuteBeganMs;
  private int thisMinute;

  /** Nobody has asked yet. */
  public AutonatServer(Grants grants, RandomGenerator random, long nowMs) {
    this.grants = grants;
    this.random = random;
    this.minuteBeganMs = nowMs;
  }

  @Override
  public void handle(
      In<Dialed, AutonatMessage, Void> in, long nowMs, Outbox<AutonatMessage, Void, Dial> out) {
    switch (in) {
      case In.PeerUp<Dialed, AutonatMessage, Void>(PeerId peer, var link) ->
          connected.put(peer, link.address().ip());
      case In.PeerDown<Dialed, AutonatMessage, Void>(PeerId peer) -> connected.remove(peer);
      case In.Asked<Dialed, AutonatMessage, Void>(PeerId from, long question, var wish) -> {
        switch (wish) {
          case Request(var addresses, long nonce) ->
              asked(from, question, addresses, nonce, nowMs, out);
          case AutonatMessage.AnyOf(var addresses) ->
              askedForAny(from, question, addresses, nowMs, out);
          case Paid(long before) -> {
            Dial paid = unpaid.remove(before);
            if (paid != null) {
              dial(new Dial(question, paid.index(), from, paid.addresses(), paid.nonce()), out);
            }
          }
          default -> out.reply(question, new Response(Outcome.FAILED, 0));
        }
      }
      case In.Do<Dialed, AutonatMessage, Void>(Dialed(long question, var answer)) -> {
        dialing.remove(question);
        out.reply(question, answer);
      }
      case In.Received<Dialed, AutonatMessage, Void> other -> throw other.unexpected();
      case In.Fired<Dialed, AutonatMessage, Void> other -> throw other.unexpected();
      case In.Unreachable<Dialed, AutonatMessage, Void> other -> throw other.unexpected();
      case In.Answered<Dialed, AutonatMessage, Void> other -> throw other.unexpected();
      case In.Failed<Dialed, AutonatMessage, Void> other -> throw other.unexpected();
    }
  }

  private void asked(
      PeerId from,
      long question,
      List<Multiaddr> addresses,
      long nonce,
      long nowMs,
      Outbox<AutonatMessage, Void, Dial> out) {
    if (!mayAsk(from, nowMs)) {
      out.reply(question, new Response(Outcome.REJECTED, 0));
      return;
    }
    for (int index = 0; index < addresses.size(); index++) {
      Multiaddr address = addresses.get(index);
      if (isDialed(address)) {
        Dial dial = new Dial(question, index, from, List.of(address), OptionalLong.of(nonce));
        if (address.ip().equals(connected.getOrDefault(from, Optional.empty()))) {
          dial(dial, out);
        } else {
          unpaid.put(question, dial);
          if (unpaid.size() > grants.perMinute()) {
            unpaid.remove(unpaid.keySet().iterator().next());
          }
          out.reply(question, new DataWanted(index, random.nextInt(LEAST_BYTES, MOST_BYTES)));
        }
        return;
      }
    }
    out.reply(question, new Response(Outcome.REFUSED, 0));
  }

  private void askedForAny(
      PeerId from,
      long question,
      List<Multiaddr> addresses,
      long nowMs,
      Outbox<AutonatMessage, Void, Dial> out) {
    List<Multiaddr> dialed =
        addresses.stream()
            .filter(at -> isDialed(at) && at.ip().equals(connected.get(from)))
            .sorted(Comparator.comparing(at -> Port.Kind.of(at).isEmpty()))
            .limit(MOST_AT_ONCE)
            .toList();
    if (!dialed.isEmpty() && mayAsk(from, nowMs)) {
      dial(new Dial(question, 0, from, dialed, OptionalLong.empty()), out);
    } else {
      out.reply(question, new Response(Outcome.REFUSED, 0));
    }
  }

  private boolean mayAsk(PeerId peer, long nowMs) {
    if (nowMs - minuteBeganMs >= MINUTE_MS) {
      minuteBeganMs = nowMs;
      thisMinute = 0;
      askedThisMinute.clear();
    }
    if (thisMinute >= grants.perMinute()
        || askedThisMinute.getOrDefault(peer, 0) >= grants.perPeer()) {
      return false;
    }
    thisMinute++;
    askedThisMinute.merge(peer, 1, Integer::sum);
    return true;
  }

  /** An address of a name would be another one by the time that it is dialed. */
  private boolean isDialed(Multiaddr address) {
    return Port.isOutside(address, grants.isLocal())
        && (address.has(Protocol.TCP) || address.has(Protocol.QUIC_V1));
  }

  private void dial(Dial dial, Outbox<AutonatMessage, Void, Dial> out) {
    if (Collections.frequency(dialing.values(), dial.peer()) >= grants.atOnce()) {
      out.reply(dial.question(), new Response(Outcome.REJECTED, 0));
    } else {
      dialing.put(dial.question(), dial.peer());
      out.emit(dial);
    }
  }
}
