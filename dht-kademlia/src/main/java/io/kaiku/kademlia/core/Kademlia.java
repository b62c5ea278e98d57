package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A peer of the DHT (specs kad-dht/README.md): keeps a table of servers that answer, answers the
 * questions of others from it and from what it was given to keep, and says when lookups are due.
 * Each {@link Lookup} is a machine of its own.
 */
public final class Kademlia
    implements Machine<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> {

  /** What the local peer wants. */
  public sealed interface Command {
    /** Find something; {@code told} hears how it goes, and says whether it is to go on. */
    record Find(Lookup.Goal goal, Predicate<Lookup.Event> told) implements Command {}

    /** A peer that was {@link Event.Included} can be dialed here; if nowhere, it has to go. */
    record Located(Contact contact) implements Command {}

    /** Say that we have what a key names, now and as long as we live. */
    record Provide(Bytes key, Predicate<Lookup.Event> told) implements Command {}

    /** Do not say so again; others forget it in time. */
    record StopProviding(Bytes key) implements Command {}

    /**
     * We can be dialed here now.
     *
     * @param record that says so, signed; empty: it is not to be stored with others
     */
    record SetSelf(Contact contact, Bytes record) implements Command {}

    /** Answer a question as {@link Event.Sought} was told. */
    record Answer(long exchange, Message answer) implements Command {}

    /** Show the table, the peers farthest from us first. */
    record Show(Consumer<List<List<Contact>>> to) implements Command {}
  }

  /** What the local peer is told. */
  public sealed interface Event {
    /** Start a lookup that begins with these peers, in a network of about so many. */
    record StartLookup(
        Lookup.Goal goal, List<Contact> seeds, long peers, Predicate<Lookup.Event> told)
        implements Event {}

    /** A server answers and is in the table; it is named to others when it is known where it is. */
    record Included(PeerId peer) implements Event {}

    /** A server is not in the table any more. */
    record Removed(PeerId peer) implements Event {}

    /**
     * Somebody seeks a peer that is no server, but connected to us: to be answered by {@link
     * Command.Answer}, which adds where it is.
     */
    record Sought(long exchange, PeerId peer, Message answer) implements Event {}

    /** A question was not taken. */
    record Refused(PeerId from, String why) implements Event {}

    /** A value or a provider is kept, as the message says that told it. */
    record Kept(Message said, long atMs) implements Event {}

    /** What was {@link Kept} is not any more. */
    record Dropped(Message said) implements Event {}

    /** The table, to whom it was shown. */
    record Shown(Consumer<List<List<Contact>>> to, List<List<Contact>> table) implements Event {}
  }

  /** Timers; each is pending at most once. */
  public enum Timer {
    /** Look for peers that the table lacks. */
    REFRESH,
    /** See whether those of the table that were silent for long are still there. */
    PROBE,
    /** Announce the next batch of the keys that were provided without an address. */
    ANNOUNCE
  }

  /** How often the table is refreshed once it is filled, in milliseconds. */
  static final long REFRESH_MS = 10 * 60_000;

  /** How soon it is refreshed for the first time; the next times take ten times as long each. */
  static final long FIRST_REFRESH_MS = 500;

  /** How often peers are probed, in milliseconds, and after which silence. */
  static final long PROBE_MS = 60_000;

  static final long SILENT_MS = 30 * 60_000;

  /** How often we say again what we provide, in milliseconds. */
  static final long REPROVIDE_MS = 22L * 3_600_000;

  /** The lookups per second that announce keys which were provided without an address. */
  private static final int ANNOUNCE_BATCH = 8;

  private static final long ANNOUNCE_MS = 1_000;

  private static final Key ZERO = Key.at(Bytes.wrap(new byte[32]));

  private static final String NO_ROOM = "it has left a quarter here of all that fits";

  /** Beyond this many shared bits no random key is sought: the lookup of ourselves finds those. */
  private static final int MAX_REFRESHED_BITS = 12;

  private final PeerId self;
  private final Key key;
  private final int bucketSize;
  private final RandomGenerator random;
  private final Predicate<PeerId> isConnected;
  private final RoutingTable table;
  private final RecordStore records;
  private final NetworkSizeEstimator size;

  /** What we provide. */
  private final Map<Key, Provided> provided = new TreeMap<>();

  /** The provided keys whose last announcement had no address, which most servers ignore. */
  private final TreeMap<Key, Bytes> addressless = new TreeMap<>();

  private boolean isAnnounceScheduled;

  /**
   * Up to where in the key space we have said again what we provide, as a share of it, and when.
   * Each peer begins elsewhere.
   */
  private double swept;

  private long sweptMs;

  /** Those that speak the protocol, in the table or not. */
  private final Set<PeerId> connected = new LinkedHashSet<>();

  /** Peers that are being asked whether they answer. */
  private final Map<Long, Contact> probed = new LinkedHashMap<>();

  /** Something that we have, and when we last said so. */
  private record Provided(Bytes key, long saidMs) {}

  private long probes;
  private long refreshMs;
  private boolean begun;
  private Command.SetSelf own;
  private boolean isOwnRecordTold = true;

  /**
   * A peer that begins.
   *
   * @param bucketSize k, which is also how many are nearest to a key
   * @param maxKeys of values and providers that others may leave here, each
   * @param isConnected whether there is a connection to a peer, a server or not
   * @param remembered servers that a former life of this machine has known
   */
  public Kademlia(
      PeerId self,
      int bucketSize,
      int maxKeys,
      Validators validators,
      Predicate<PeerId> isConnected,
      List<Contact> remembered,
      RandomGenerator random) {
    this.self = self;
    this.key = Key.of(self);
    this.bucketSize = bucketSize;
    this.isConnected = isConnected;
    this.random = random;
    this.table = new RoutingTable(key, bucketSize);
    this.records = new RecordStore(validators, maxKeys);
    this.own = new Command.SetSelf(new Contact(self, List.of()), Bytes.EMPTY);
    this.swept = ZERO.distance(key);
    this.refreshMs = remembered.isEmpty() ? FIRST_REFRESH_MS : REFRESH_MS;
    this.size = new NetworkSizeEstimator(bucketSize);
    remembered.forEach(contact -> table.heard(contact, 0));
    if (remembered.size() > bucketSize) {
      size.learn(own.contact, table.nearest(key, bucketSize, null));
    }
  }

  /**
   * Takes over a value or a provider that a former life of this machine has {@link Event.Kept}; but
   * not what we provided then.
   */
  public void recall(Event.Kept kept) {
    var said = kept.said;
    if (said.value() == null) {
      said.providers().stream()
          .filter(who -> !who.peer().equals(self))
          .forEach(who -> records.provide(said.key(), who, kept.atMs));
      return;
    }
    try {
      records.put(said.key(), said.value(), self, kept.atMs);
    } catch (MalformedException e) {
      // The rules of its namespace have changed.
    }
  }

  @Override
  public void handle(
      In<Command, Message, Timer> in, long nowMs, Outbox<Message, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, Message, Timer>(Command command) -> told(command, nowMs, out);
      case In.PeerUp<Command, Message, Timer>(var peer, var link) -> {
        connected.add(peer);
        consider(peer, out);
      }
      case In.PeerDown<Command, Message, Timer>(var peer) -> {
        connected.remove(peer); // most likely it comes back, or can be dialed; a probe will tell
      }
      case In.Asked<Command, Message, Timer>(var from, long exchange, var question) -> {
        var answer = answer(from, question, nowMs, out);
        var sought = question.type() == Message.Type.FIND_NODE ? soughtPeer(from, answer) : null;
        if (sought == null) {
          out.reply(exchange, answer);
        } else {
          out.emit(new Event.Sought(exchange, sought, answer));
        }
      }
      case In.Answered<Command, Message, Timer>(long question, var answer) -> {
        var contact = probed.remove(question);
        if (contact != null) {
          size.learn(contact, answer.closerPeers());
        }
        if (contact != null && table.heard(contact, nowMs)) {
          out.emit(
              new Event.Included(contact.peer())); // if it was known, its addresses may be others
        }
      }
      case In.Failed<Command, Message, Timer>(long question, var why) -> {
        var contact = probed.remove(question);
        if (contact != null && table.contains(contact)) {
          table.remove(contact);
          out.emit(new Event.Removed(contact.peer()));
        }
      }
      case In.Fired<Command, Message, Timer>(Timer timer) -> {
        switch (timer) {
          case REFRESH -> refresh(nowMs, out);
          case ANNOUNCE -> announceAddressless(nowMs, out);
          case PROBE -> {
            table.silentFor(SILENT_MS, nowMs).forEach(contact -> probe(contact, out));
            records.expire(nowMs);
            reprovide(nowMs, out);
            out.after(PROBE_MS, Timer.PROBE);
          }
        }
      }
      default -> throw in.unexpected();
    }
    if (!begun && table.size() > 0) {
      begun = true;
      out.after(jitter(refreshMs), Timer.REFRESH);
      out.after(jitter(FIRST_REFRESH_MS), Timer.PROBE);
    }
    if (!isAnnounceScheduled && canAnnounce()) {
      isAnnounceScheduled = true;
      out.after(ANNOUNCE_MS, Timer.ANNOUNCE);
    }
    records.changes().forEach(out::emit);
  }

  private void told(Command command, long nowMs, Outbox<Message, Timer, Event> out) {
    switch (command) {
      case Command.Find(var goal, var told) -> {
        tellOwn(goal.request(), told, nowMs);
        seek(goal, told, out);
      }
      case Command.Located(var contact) -> {
        boolean known = table.contains(contact);
        if (known && contact.addresses().isEmpty()) {
          table.remove(contact);
        }
        if (known && !table.located(contact)) {
          out.emit(new Event.Removed(contact.peer()));
        }
      }
      case Command.Provide(var what, var told) -> provide(what, told, nowMs, out);
      case Command.StopProviding(var what) -> {
        provided.remove(Key.of(what));
        addressless.remove(Key.of(what));
      }
      case Command.SetSelf now -> {
        if (!now.contact.equals(own.contact)) {
          own = now;
          isOwnRecordTold = now.record.isEmpty();
          provided.remove(Key.of(Validators.peerRecordKey(self)));
        }
      }
      case Command.Answer(long exchange, var answer) -> out.reply(exchange, answer);
      case Command.Show(var to) -> out.emit(new Event.Shown(to, table.view()));
    }
  }

  /** Others may have left here what is sought. */
  private void tellOwn(Message question, Predicate<Lookup.Event> told, long nowMs) {
    Stream<Lookup.Event> own =
        switch (question.type()) {
          case GET_VALUE ->
              Stream.ofNullable(records.value(question.key(), nowMs)).map(Lookup.Event.Value::new);
          case GET_PROVIDERS ->
              records.providers(question.key(), nowMs).stream().map(Lookup.Event.Provider::new);
          default -> Stream.of();
        };
    boolean unused = own.allMatch(told);
  }

  private void seek(
      Lookup.Goal goal, Predicate<Lookup.Event> told, Outbox<Message, Timer, Event> out) {
    // More than are asked at first: all of the nearest may have been made up.
    var seeds = table.nearest(Key.of(goal.request().key()), 3 * bucketSize, null);
    out.emit(new Event.StartLookup(goal, seeds, size.peers(), told));
  }

  private void provide(
      Bytes what, Predicate<Lookup.Event> told, long nowMs, Outbox<Message, Timer, Event> out) {
    seek(Lookup.Goal.announce(provided(what, nowMs)), told, out);
  }

  private Message provided(Bytes what, long nowMs) {
    provided.put(Key.of(what), new Provided(what, nowMs));
    if (what.equals(Validators.peerRecordKey(self))) {
      return Message.put(what, own.record);
    }
    if (own.contact.addresses().isEmpty()) {
      addressless.put(Key.of(what), what);
    } else {
      addressless.remove(Key.of(what));
    }
    records.provide(what, own.contact, nowMs);
    return Message.provide(what, own.contact);
  }

  private boolean canAnnounce() {
    return !addressless.isEmpty() && !own.contact.addresses().isEmpty() && table.size() > 0;
  }

  /** Announces keys that were provided without an address, with one lookup for each region. */
  private void announceAddressless(long nowMs, Outbox<Message, Timer, Event> out) {
    isAnnounceScheduled = false;
    int bits = regionBits();
    for (int i = 0; i < ANNOUNCE_BATCH && canAnnounce(); i++) {
      Key first = addressless.firstKey();
      var messages = new ArrayList<Message>();
      while (!addressless.isEmpty() && first.commonPrefixLength(addressless.firstKey()) >= bits) {
        messages.add(provided(addressless.pollFirstEntry().getValue(), nowMs));
      }
      seek(Lookup.Goal.store(messages), Kademlia::ignore, out);
    }
  }

  /**
   * Says again what we provide, one region of the key space after the other, so that all have their
   * turn within {@link #REPROVIDE_MS}. One lookup finds the servers for all that is in a region.
   */
  private void reprovide(long nowMs, Outbox<Message, Timer, Event> out) {
    // After a long sleep it is not all due at once.
    long passedMs = Math.min(nowMs - sweptMs, 10 * PROBE_MS);
    double end = swept + (double) passedMs / REPROVIDE_MS;
    int bits = regionBits();
    // What was said with others of its region before its turn is not said again.
    long recentMs = Math.min(REPROVIDE_MS / 2, (REPROVIDE_MS >> bits) + PROBE_MS);
    var regions = new ArrayList<List<Bytes>>();
    Key first = null; // of the last region
    for (var entry : provided.entrySet()) {
      double place = ZERO.distance(entry.getKey());
      boolean isDue = (place >= swept && place < end) || place < end - 1;
      var what = entry.getValue();
      if (first != null && first.commonPrefixLength(entry.getKey()) >= bits) {
        regions.getLast().add(what.key);
      } else if (isDue && nowMs - what.saidMs >= recentMs) {
        first = entry.getKey();
        regions.add(new ArrayList<>(List.of(what.key)));
      }
    }
    for (var region : regions) {
      var messages = region.stream().map(what -> provided(what, nowMs)).toList();
      seek(Lookup.Goal.store(messages), Kademlia::ignore, out);
    }
    swept = end - Math.floor(end);
    sweptMs = nowMs;
  }

  /** Keys that share so many bits have about the same k servers nearest to them. */
  private int regionBits() {
    long peers = size.peers();
    return peers == 0
        ? Long.SIZE - 1
        : Long.SIZE - Long.numberOfLeadingZeros((peers - 1) / bucketSize);
  }

  /** Who is new must answer before it is taken. */
  private void consider(PeerId peer, Outbox<Message, Timer, Event> out) {
    var contact = new Contact(peer, List.of());
    if (!table.contains(contact) && table.hasRoomFor(contact)) {
      probe(contact, out);
    }
  }

  /**
   * Asks a peer for its neighbours: that it answers is one thing to know, how near they are
   * another.
   */
  private void probe(Contact contact, Outbox<Message, Timer, Event> out) {
    probed.put(++probes, contact);
    out.ask(
        contact.peer(), probes, Message.request(Message.Type.FIND_NODE, contact.peer().bytes()));
  }

  /**
   * Looks for ourselves, which makes us known to our neighbours, and for a random key at each
   * greater distance at which the table has room. Supposes anew how many we are.
   */
  private void refresh(long nowMs, Outbox<Message, Timer, Event> out) {
    connected.forEach(peer -> consider(peer, out)); // it may not have been known where they are
    seek(Lookup.Goal.closestPeers(self.bytes()), Kademlia::ignore, out);
    if (!isOwnRecordTold) {
      isOwnRecordTold = true;
      provide(Validators.peerRecordKey(self), Kademlia::ignore, nowMs, out);
    }
    var buckets = table.view();
    int nearer = table.size();
    for (int shared = 0; nearer > bucketSize && shared <= MAX_REFRESHED_BITS; shared++) {
      int known = buckets.get(shared).size();
      if (known < bucketSize) {
        seek(Lookup.Goal.closestPeers(sharing(shared)), Kademlia::ignore, out);
      }
      nearer -= known;
    }
    var servers = table.silentFor(0, nowMs);
    for (int i = 0; i < NetworkSizeEstimator.MOST_GUESSES && !servers.isEmpty(); i++) {
      probe(servers.get(random.nextInt(servers.size())), out);
    }
    refreshMs = Math.min(REFRESH_MS, 10 * refreshMs);
    out.after(jitter(refreshMs), Timer.REFRESH);
  }

  /** Something whose key shares so many bits with ours: others hash it, so it has to be tried. */
  private Bytes sharing(int bits) {
    byte[] tried = new byte[32];
    Bytes what;
    do {
      random.nextBytes(tried);
      what = Bytes.copyOf(tried);
    } while (key.commonPrefixLength(Key.of(what)) != bits);
    return what;
  }

  /** Whoever answered a lookup is connected now, and included for that. */
  private static boolean ignore(Lookup.Event event) {
    return true;
  }

  private long jitter(long aboutMs) {
    return aboutMs / 2 + random.nextLong(aboutMs);
  }

  /** Who is sought, if we know better than the answer where it is, and the seeker does not. */
  private @Nullable PeerId soughtPeer(PeerId seeker, Message answer) {
    try {
      var peer = PeerId.fromBytes(answer.key());
      boolean isThere = answer.closerPeers().stream().anyMatch(near -> near.peer().equals(peer));
      return isThere || peer.equals(seeker) || !isConnected.test(peer) ? null : peer;
    } catch (MalformedException e) {
      return null; // what is sought is a point of the key space
    }
  }

  private Message answer(
      PeerId from, Message question, long nowMs, Outbox<Message, Timer, Event> out) {
    var what = question.key();
    var closer = table.nearest(Key.of(what), bucketSize, from);
    return switch (question.type()) {
      case FIND_NODE -> question.answer(null, List.of(), closer);
      case GET_VALUE -> question.answer(records.value(what, nowMs), List.of(), closer);
      case GET_PROVIDERS -> question.answer(null, records.providers(what, nowMs), closer);
      case PING -> question.answer(null, List.of(), List.of());
      case PUT_VALUE -> {
        try {
          if (question.value() == null) {
            throw new MalformedException("there is no value to store");
          }
          if (!records.hasRoomFor(from)) {
            throw new MalformedException(NO_ROOM);
          }
          records.put(what, question.value(), from, nowMs);
          yield question;
        } catch (MalformedException e) {
          out.emit(new Event.Refused(from, String.valueOf(e.getMessage())));
          yield Message.NONE;
        }
      }
      case ADD_PROVIDER -> {
        question.providers().stream()
            .filter(provider -> provider.peer().equals(from) && records.hasRoomFor(from))
            .findFirst()
            .ifPresentOrElse(
                provider -> records.provide(what, provider, nowMs),
                () -> out.emit(new Event.Refused(from, "it named only others, or too much")));
        yield Message.NONE;
      }
    };
  }
}
