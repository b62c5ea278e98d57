package io.kaiku.discovery.mdns.core;

import io.kaiku.discovery.core.DiscoveredPeers;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Finds the peers of a LAN, is found by them, and dials a few of them (libp2p specs:
 * discovery/mdns.md). What is said on a LAN is heard by all, so whoever asks, asks for everybody.
 *
 * <p>Departs from the spec: in a private network the service is not named after its key; users name
 * it, as in go-libp2p and js-libp2p.
 */
public final class Mdns implements Machine<Mdns.Command, Void, Mdns.Timer, Mdns.Event> {
  /** For how long our answers hold, in seconds. */
  public static final int TTL_SECONDS = 120;

  /** The first pause between questions, doubled each time. */
  static final long FIRST_PAUSE_MS = 1_000;

  /** The longest, so that an answer may be lost three times before a peer is forgotten. */
  static final long LONGEST_PAUSE_MS = 1_000L * TTL_SECONDS / 4;

  /** We ask again after so long even if others ask all the time. */
  static final long OWN_QUESTION_MS = 10 * LONGEST_PAUSE_MS;

  /** At most one answer in so long, however many ask (RFC 6762 section 6). */
  static final long ANSWER_MS = 1_000;

  private static final long TICK_MS = 500;
  private static final long MIN_TTL_SECONDS = 60;
  private static final long MAX_TTL_SECONDS = 3_600;

  /** What the machine is told. */
  public sealed interface Command {
    /** We have joined the LAN, or another one than before. */
    record Joined() implements Command {}

    /** We listen elsewhere. */
    record Moved() implements Command {}

    /** Somebody says something on the LAN. */
    record Heard(MdnsPacket packet) implements Command {}
  }

  /** Timers; each is pending at most once. */
  public enum Timer {
    /** Asks, dials and forgets. */
    TICK,
    /** An answer is due. */
    ANSWER
  }

  /** What is to be done on the LAN, or was found there. */
  public sealed interface Event {
    /** Ask who is there. */
    record Ask(int id) implements Event {}

    /** Say who we are. */
    record Answer() implements Event {}

    /** All addresses at which a peer is said to be; none: it is gone. */
    record Found(PeerId peer, List<Multiaddr> addresses) implements Event {}
  }

  private final PeerId self;
  private final RandomGenerator random;
  private final DiscoveredPeers found;

  /** Numbers our questions, which we hear ourselves. */
  private final int id;

  private boolean ticking;
  private boolean answering;
  private long pauseMs = FIRST_PAUSE_MS;
  private long nextMs;
  private long askedMs;
  private long askedByOthersMs;
  private long answeredMs;

  /** Nobody is found yet; {@code random} spreads questions, answers and dials. */
  public Mdns(PeerId self, RandomGenerator random, long nowMs) {
    this.self = self;
    this.random = random;
    this.found = new DiscoveredPeers(random);
    this.id = 1 + random.nextInt(0xffff);
    this.answeredMs = nowMs - ANSWER_MS;
    this.askedMs = nowMs - OWN_QUESTION_MS;
    this.askedByOthersMs = nowMs - OWN_QUESTION_MS;
  }

  @Override
  public void handle(In<Command, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, Void, Timer>(Command command) -> told(command, nowMs, out);
      case In.Fired<Command, Void, Timer>(Timer timer) -> fired(timer, nowMs, out);
      case In.PeerUp<Command, Void, Timer>(var peer, var link) -> found.up(peer, nowMs);
      case In.PeerDown<Command, Void, Timer>(var peer) -> found.down(peer, nowMs);
      case In.Unreachable<Command, Void, Timer>(var peer, var why) -> found.unreachable(peer);
      default -> throw in.unexpected();
    }
  }

  private void told(Command command, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (command) {
      case Command.Joined() -> {
        found.forgetFailures();
        pauseMs = FIRST_PAUSE_MS;
        nextMs = nowMs;
        askedMs = nowMs - OWN_QUESTION_MS;
        if (!ticking) {
          ticking = true;
          out.after(random.nextLong(TICK_MS / 4), Timer.TICK);
        }
      }
      case Command.Moved() -> answerSoon(nowMs, out);
      case Command.Heard(MdnsPacket packet) -> {
        if (packet.asks()) {
          askedByOthersMs = packet.id() == id ? askedByOthersMs : nowMs;
          answerSoon(nowMs, out);
        }
        packet.sightings().forEach(sighting -> seen(sighting, nowMs, out));
      }
    }
  }

  private void fired(Timer timer, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (timer) {
      case TICK -> {
        found.expire(nowMs).forEach(peer -> out.emit(new Event.Found(peer, found.addresses(peer))));
        found.toDial(nowMs).forEach(out::dial);
        if (nowMs - nextMs >= 0) {
          ask(nowMs, out);
        }
        out.after(TICK_MS + random.nextLong(TICK_MS), Timer.TICK);
      }
      case ANSWER -> {
        answering = false;
        answeredMs = nowMs;
        out.emit(new Event.Answer());
      }
    }
  }

  /** What others have asked a moment ago need not be asked again (RFC 6762 section 7.3). */
  private void ask(long nowMs, Outbox<Void, Timer, Event> out) {
    boolean isAnswered = nowMs - askedByOthersMs < pauseMs;
    if (!isAnswered || nowMs - askedMs >= OWN_QUESTION_MS) {
      askedMs = nowMs;
      out.emit(new Event.Ask(id));
      answerSoon(nowMs, out);
    }
    nextMs = nowMs + pauseMs + random.nextLong(pauseMs / 4);
    pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
  }

  /** All answer at the same time, so each waits for a moment of its own (RFC 6762 section 6). */
  private void answerSoon(long nowMs, Outbox<Void, Timer, Event> out) {
    if (!answering) {
      answering = true;
      long earliestMs = Math.max(0, answeredMs + ANSWER_MS - nowMs);
      out.after(earliestMs + 20 + random.nextLong(100), Timer.ANSWER);
    }
  }

  private void seen(MdnsAnnouncement sighting, long nowMs, Outbox<Void, Timer, Event> out) {
    PeerId peer = sighting.peer();
    if (peer.equals(self)) {
      return;
    }
    if (sighting.ttlSeconds() == 0) {
      if (found.remove(peer)) {
        out.emit(new Event.Found(peer, List.of()));
      }
      return;
    }
    long ttlSeconds = Math.clamp(sighting.ttlSeconds(), MIN_TTL_SECONDS, MAX_TTL_SECONDS);
    if (found.put(peer, sighting.addresses(), nowMs + 1_000 * ttlSeconds, nowMs)) {
      out.emit(new Event.Found(peer, found.addresses(peer)));
    }
  }
}
