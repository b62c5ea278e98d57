package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.record.SignedRecord;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Identify and identify/push (specs identify/README.md): asks every peer who it is, answers the
 * same question, and tells all peers that understand a push when we have changed.
 *
 * <p>A bad signed record, key or address never fails an exchange: the rest of the message stands,
 * as deployed implementations disagree about records (rust sends the form of RFC 0003).
 */
public final class Identify
    implements Machine<Identify.Command, IdentifyRpc, Identify.Timer, IdentifyEvent> {
  /** The protocol of a query. */
  public static final String ID = "/ipfs/id/1.0.0";

  /** The protocol of a push. */
  public static final String PUSH = "/ipfs/id/push/1.0.0";

  /** What the local peer asks of identify. */
  public sealed interface Command {
    /** Who we are has changed; peers are told after 100 ms. */
    record Own(IdentifyMessage own) implements Command {}

    /** Ask a connected peer once more. */
    record Ask(PeerId peer) implements Command {}
  }

  /** The one timer: changes of the last while are pushed now. */
  public enum Timer {
    PUSH_DUE
  }

  /** How long changes of our own are gathered before they are pushed, in milliseconds. */
  private static final long PUSH_DELAY_MS = 100;

  /** Pushes of one peer: so many at once, and then one in so many milliseconds, as go believes. */
  private static final int PUSH_BURST = 10;

  private static final long PUSH_PERIOD_MS = 5_000;

  /** The version of us that a peer has been told when that is not known. */
  private static final int UNKNOWN = -1;

  /** The number of no exchange. */
  private static final long NONE = 0;

  private final Map<PeerId, Remote> peers = new LinkedHashMap<>();

  /** Whom our questions and pushes went to that are under way. */
  private final Map<Long, PeerId> asked = new LinkedHashMap<>();

  private long exchanges;
  private IdentifyMessage own;
  private int ownVersion;

  /**
   * What changes faster is pushed together: others drop pushes that come faster than they believe,
   * and would not hear of the last change.
   */
  private final TokenBucket ownPushes = new TokenBucket(8, 1_000.0 / PUSH_PERIOD_MS, 0);

  /** Pushes that are believed, of all peers together. */
  private final TokenBucket pushes = new TokenBucket(2_000, 2_000, 0);

  private boolean pushPending;
  private boolean begun;

  /**
   * Creates the machine of one incarnation.
   *
   * @param own what we say of ourselves: everything but where we see the receiver
   */
  public Identify(IdentifyMessage own) {
    this.own = own;
  }

  @Override
  public void handle(
      In<Command, IdentifyRpc, Timer> in,
      long nowMs,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    switch (in) {
      case In.Do<Command, IdentifyRpc, Timer>(Command.Own(var changed)) -> become(changed, out);
      case In.Do<Command, IdentifyRpc, Timer>(Command.Ask(var peer)) -> {
        Remote remote = peers.get(peer);
        if (remote == null) {
          out.emit(new IdentifyEvent.Unanswered(peer, "there is no connection to it"));
        } else {
          ask(peer, remote, out);
        }
      }
      case In.PeerUp<Command, IdentifyRpc, Timer>(var peer, var link) -> {
        Remote remote = new Remote(ownVersion);
        peers.put(peer, remote);
        ask(peer, remote, out);
      }
      case In.PeerDown<Command, IdentifyRpc, Timer>(var peer) -> {
        Remote gone = peers.remove(peer);
        if (gone != null) {
          asked.remove(gone.question);
          asked.remove(gone.telling);
          if (gone.question != NONE) {
            out.emit(new IdentifyEvent.Unanswered(peer, "it went before it answered"));
          }
        }
      }
      case In.Asked<Command, IdentifyRpc, Timer>(var from, long exchange, var question) ->
          asked(from, exchange, question, nowMs, out);
      case In.Answered<Command, IdentifyRpc, Timer>(long exchange, var answer) ->
          over(exchange, answer, "", out);
      case In.Failed<Command, IdentifyRpc, Timer>(long exchange, var why) ->
          over(exchange, null, why.detail(), out);
      case In.Fired<Command, IdentifyRpc, Timer>(var timer) -> pushDue(nowMs, out);
      default -> throw in.unexpected();
    }
  }

  /** Whoever is up when we are told who we are for the first time has asked a former life of us. */
  private void become(IdentifyMessage changed, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (!begun) {
      begun = true;
      peers.values().forEach(remote -> remote.toldVersion = UNKNOWN);
    }
    if (changed.equals(own)) {
      return;
    }
    own = changed;
    ownVersion++;
    if (!pushPending) {
      pushPending = true;
      out.after(PUSH_DELAY_MS, Timer.PUSH_DUE);
    }
  }

  /** What is under way answers this, too: js resets a second question on the same connection. */
  private void ask(PeerId peer, Remote remote, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (remote.question == NONE) {
      remote.overtaken = false;
      remote.question = ++exchanges;
      asked.put(remote.question, peer);
      out.ask(peer, remote.question, new IdentifyRpc.Who(null));
    }
  }

  /** A question or a push is over; perhaps the peer has to hear more of us now. */
  private void over(
      long exchange,
      @Nullable IdentifyRpc answer,
      String failure,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    PeerId peer = asked.remove(exchange);
    Remote remote = peer == null ? null : peers.get(peer);
    if (peer == null || remote == null) {
      return;
    }
    if (exchange == remote.telling) {
      remote.telling = NONE;
    } else {
      remote.question = NONE;
      if (remote.overtaken && answer != null) {
        ask(peer, remote, out);
      } else if (answer instanceof IdentifyRpc.Said said) {
        learn(peer, remote, said, out);
      } else {
        out.emit(new IdentifyEvent.Unanswered(peer, failure));
      }
    }
    if (!pushPending) {
      push(peer, remote, out);
    }
  }

  private void pushDue(long nowMs, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (!ownPushes.take(nowMs)) {
      out.after(PUSH_PERIOD_MS, Timer.PUSH_DUE);
      return;
    }
    pushPending = false;
    peers.forEach((peer, remote) -> push(peer, remote, out));
  }

  /**
   * Tells a peer who we are now. One that asked us after the change knows already; to one that is
   * being told the last change is told afterwards.
   */
  private void push(PeerId peer, Remote remote, Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    if (remote.toldVersion != ownVersion
        && remote.said.protocols().contains(PUSH)
        && remote.telling == NONE) {
      remote.toldVersion = ownVersion;
      remote.telling = ++exchanges;
      asked.put(remote.telling, peer);
      Bytes message = IdentifyWriter.write(own).bytes();
      out.ask(peer, remote.telling, new IdentifyRpc.Telling(message));
    }
  }

  private void asked(
      PeerId from,
      long exchange,
      IdentifyRpc question,
      long nowMs,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    Remote remote = peers.get(from);
    switch (question) {
      case IdentifyRpc.Who(var observed) -> {
        var written = IdentifyWriter.write(observed == null ? own : own.seenAt(observed));
        if (remote != null) {
          remote.toldVersion = ownVersion;
        }
        out.reply(exchange, new IdentifyRpc.Telling(written.bytes()));
        if (written.leftOut() > 0) {
          out.emit(new IdentifyEvent.Trimmed(from, written.leftOut()));
        }
      }
      case IdentifyRpc.Said said -> {
        if (remote != null && remote.pushes.take(nowMs) && pushes.take(nowMs)) {
          remote.overtaken = true;
          learn(from, remote, said, out);
        } else {
          out.emit(new IdentifyEvent.Ignored(from, IdentifyEvent.Cause.PUSH_RATE));
        }
        out.reply(exchange, new IdentifyRpc.Heard());
      }
      case IdentifyRpc.Telling ours -> throw new IllegalStateException("ours: " + ours);
      case IdentifyRpc.Heard ours -> throw new IllegalStateException("ours: " + ours);
    }
  }

  private void learn(
      PeerId from,
      Remote remote,
      IdentifyRpc.Said said,
      Outbox<IdentifyRpc, Timer, IdentifyEvent> out) {
    IdentifyMessage message = said.message();
    var ignored = new LinkedHashSet<IdentifyEvent.Cause>();
    if (said.cut()) {
      ignored.add(IdentifyEvent.Cause.ENTRIES);
    }
    var believed = message;
    if (message.publicKey() != null && !isKeyOf(from, message.publicKey())) {
      ignored.add(IdentifyEvent.Cause.WRONG_PUBLIC_KEY);
      believed = message.withoutKey();
    }
    var record = record(from, message, remote, ignored);
    if (ignored.contains(IdentifyEvent.Cause.BAD_RECORD)) {
      believed = believed.withoutRecord();
    }
    var known = remote.said.updatedBy(believed);
    var addresses = addresses(from, known, ignored);
    remote.said = known.aboutItself();
    ignored.forEach(cause -> out.emit(new IdentifyEvent.Ignored(from, cause)));
    out.emit(new IdentifyEvent.Identified(from, known, addresses, record));
    if (message.observedAddress() != null) {
      var observed = message.observedAddress().withoutPeerId();
      out.emit(new IdentifyEvent.ObservedAs(from, said.connection(), observed));
    }
  }

  private static boolean isKeyOf(PeerId peer, Bytes encoded) {
    try {
      return peer.matches(PublicKey.decode(encoded));
    } catch (MalformedException e) {
      return false;
    }
  }

  /** The addresses without {@code /p2p}; those that name another peer are dropped, as go does. */
  private static List<Multiaddr> addresses(
      PeerId peer, IdentifyMessage message, Set<IdentifyEvent.Cause> ignored) {
    var addresses = new LinkedHashSet<Multiaddr>();
    for (var address : message.listenAddresses()) {
      var bare = address.withoutPeerId();
      if (!address.peerId().map(peer::equals).orElse(true)) {
        ignored.add(IdentifyEvent.Cause.OTHER_PEERS_ADDRESS);
      } else if (!bare.isEmpty()) {
        addresses.add(bare);
      }
    }
    return List.copyOf(addresses);
  }

  private static @Nullable SignedRecord record(
      PeerId from, IdentifyMessage message, Remote remote, Set<IdentifyEvent.Cause> ignored) {
    if (message.signedPeerRecord() == null) {
      return null;
    }
    try {
      var record = SignedRecord.open(message.signedPeerRecord());
      if (!record.peer().equals(from)) {
        ignored.add(IdentifyEvent.Cause.BAD_RECORD);
        return null;
      }
      int newer =
          remote.recordSeq == null
              ? 1
              : Long.compareUnsigned(record.record().seq(), remote.recordSeq);
      if (newer < 0) {
        ignored.add(IdentifyEvent.Cause.OLD_RECORD);
      }
      if (newer <= 0) {
        return null;
      }
      remote.recordSeq = record.record().seq();
      return record;
    } catch (MalformedException e) {
      ignored.add(IdentifyEvent.Cause.BAD_RECORD);
      return null;
    }
  }

  /** What is remembered of a connected peer. */
  private static final class Remote {
    final TokenBucket pushes = new TokenBucket(PUSH_BURST, 1_000.0 / PUSH_PERIOD_MS, 0);
    IdentifyMessage said = IdentifyMessage.EMPTY;
    @Nullable Long recordSeq;

    /** Of us, that it has been told: it asks when it connects, so nothing is to be pushed yet. */
    int toldVersion;

    /** The exchanges with it that are under way: our question, and our push. */
    long question;

    long telling;

    /** Whether a push has come since we asked: the answer may be older than it, or newer. */
    boolean overtaken;

    Remote(int toldVersion) {
      this.toldVersion = toldVersion;
    }
  }
}
