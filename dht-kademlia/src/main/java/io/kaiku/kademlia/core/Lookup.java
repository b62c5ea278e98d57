package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One search through the network: asks the nearest peers that it has heard of for nearer ones,
 * until the nearest of all have answered (specs kad-dht/README.md, "Peer routing"). Then it may
 * tell them something, such as a value to store.
 *
 * <p>With several paths no peer is asked on two of them, so that hostile ones spoil only the paths
 * on which they are (S/Kademlia, 4.4).
 */
public final class Lookup implements Machine<Lookup.Start, Message, Long, Lookup.Event> {

  /** Begins it. */
  public record Start() {}

  /**
   * What is sought.
   *
   * @param request each peer is asked this
   * @param enough so many values or providers end the search; 0: it ends with the nearest
   * @param then what the nearest are told in the end, one after the other
   */
  public record Goal(Message request, int enough, List<Message> then) {
    public Goal {
      then = List.copyOf(then);
    }

    /** Finds the peers nearest to a key. */
    public static Goal closestPeers(Bytes key) {
      return new Goal(Message.request(Message.Type.FIND_NODE, key), 0, List.of());
    }

    /** Finds a value, of which so many peers must have one. */
    public static Goal value(Bytes key, int quorum) {
      return new Goal(Message.request(Message.Type.GET_VALUE, key), quorum, List.of());
    }

    /** Finds so many providers. */
    public static Goal providers(Bytes key, int enough) {
      return new Goal(Message.request(Message.Type.GET_PROVIDERS, key), enough, List.of());
    }

    /** Finds the peers nearest to the key of a message, and tells it to them. */
    public static Goal store(Message message) {
      return store(List.of(message));
    }

    /** The same with messages whose keys are so close together that their nearest are the same. */
    static Goal store(List<Message> messages) {
      var middle = messages.get(messages.size() / 2).key();
      return new Goal(Message.request(Message.Type.FIND_NODE, middle), 0, messages);
    }

    /**
     * Announces a provider. go-libp2p and js-libp2p silently drop a provider without addresses, so
     * such a record is read back to learn which servers have stored it.
     */
    static Goal announce(Message record) {
      return isAddressless(record)
          ? store(List.of(record, Message.request(Message.Type.GET_PROVIDERS, record.key())))
          : store(record);
    }

    private static boolean isAddressless(Message record) {
      return record.providers().stream().anyMatch(provider -> provider.addresses().isEmpty());
    }
  }

  /** How it goes. */
  public sealed interface Event {
    /** A peer that may be asked; before that it must be known where it is. */
    record Discovered(Contact contact) implements Event {}

    /** A peer is being asked. */
    record Queried(PeerId peer) implements Event {}

    /** A peer has answered. */
    record Responded(PeerId peer, Message response) implements Event {}

    /** A peer did not answer. */
    record Failed(PeerId peer, Reason why) implements Event {}

    /** The peer whose id is the key, and where somebody says that it is. */
    record Found(Contact contact) implements Event {}

    /** Somebody provides what was sought; each one is told of once. */
    record Provider(Contact contact) implements Event {}

    /** A value, better than those before it. */
    record Value(Bytes value) implements Event {}

    /**
     * It is over.
     *
     * @param closest who answered, the nearest first
     * @param stored how many of them took what they were told
     */
    record Finished(List<Contact> closest, int stored) implements Event {
      public Finished {
        closest = List.copyOf(closest);
      }
    }

    /**
     * Reported by the runtime in place of {@link Finished}: the lookup crashed, or never started.
     */
    record Aborted(Throwable cause) implements Event {}
  }

  /**
   * How it searches.
   *
   * @param k how many are nearest
   * @param alpha how many are asked at a time
   * @param paths on which it searches apart
   */
  public record Config(int k, int alpha, int paths) {
    public Config {
      if (k < 1 || paths < 1 || alpha < paths) {
        throw new IllegalArgumentException("a lookup needs k >= 1 and alpha >= paths >= 1");
      }
    }
  }

  /**
   * Whoever takes longer is late, whatever the others do; and nobody is late before that, for we
   * may have paused ourselves.
   */
  static final long LATE_MS = 2_000;

  private static final long NOT_LATE_MS = 500;

  /** How often it is looked whether somebody takes long. */
  private static final long LOOK_MS = 100;

  /** So many times k peers are asked and told at most if it is crowded near what is sought. */
  private static final int MOST_CROWDED = 8;

  /** Peers of one public network that are taken from one answer. */
  private static final int MAX_ALIKE = 3;

  private static final Reason NO_ANSWER =
      new Reason(ErrorCode.PROTOCOL_VIOLATION, "what it said answers another question");

  /** Stands for every path. */
  private static final int ALL = -1;

  private enum State {
    HEARD,
    ASKED,

    /** Another one is asked in its place, but it is waited for. */
    SLOW,

    /** It is not waited for any more, but may still answer. */
    LATE,

    ANSWERED,
    FAILED
  }

  /** How long answers take, and how much they differ in that: as TCP does it (RFC 6298). */
  private static final class Pace {
    double meanMs;
    double deviationMs;

    void learn(long tookMs) {
      deviationMs =
          meanMs == 0 ? tookMs / 2.0 : 0.75 * deviationMs + 0.25 * Math.abs(tookMs - meanMs);
      meanMs = meanMs == 0 ? tookMs : 0.875 * meanMs + 0.125 * tookMs;
    }

    /** After how long an answer is so many times the usual deviation late. */
    double after(int deviations) {
      return meanMs == 0 ? LATE_MS : Math.min(meanMs + deviations * deviationMs, LATE_MS);
    }
  }

  private static final class Candidate {
    final Contact contact;
    final int path;
    State state = State.HEARD;
    long askedMs;

    /** It was connected when it was asked. */
    boolean connected;

    /** What it has under the key, if that was asked. */
    @Nullable Bytes value;

    Candidate(Contact contact, int path) {
      this.contact = contact;
      this.path = path;
    }
  }

  private final PeerId self;
  private final Goal goal;
  private final Config config;
  private final Validators validators;
  private final List<Contact> seeds;
  private final Predicate<PeerId> isConnected;
  private final Key target;

  /** If the k nearest are nearer than this, some have been made up; 0 if that is not known. */
  private final double crowded;

  /** So far from the target it is searched then. */
  private final double region;

  /** All that were heard of, the nearest first. */
  private final TreeMap<Key, Candidate> candidates;

  private final Map<Long, Candidate> asked = new LinkedHashMap<>();
  private final Set<PeerId> providers = new LinkedHashSet<>();
  private long questions;
  private long nowMs;

  /** How long those take to answer that are connected, and those that are not yet. */
  private final Pace connectedPace = new Pace();

  private final Pace strangePace = new Pace();

  /** How many answered, and how many did, did not, or take long. */
  private int answers;

  private int settled;

  private @Nullable Bytes best;
  private int values;

  private final List<Contact> nearest = new ArrayList<>();

  /** Those of the nearest that answer still. */
  private final List<Contact> listening = new ArrayList<>();

  /** Those that are still to say whether they take what they were told last. */
  private final Map<Long, Contact> telling = new LinkedHashMap<>();

  private int told;
  private boolean searching;
  private int took;

  /**
   * A search that begins with {@link Start}.
   *
   * @param seeds the nearest peers that are known
   * @param peers how many there are in the network, about; 0 if that is not known
   * @param isConnected whether a peer can be asked at once; others take longer to answer
   */
  public Lookup(
      PeerId self,
      Goal goal,
      Config config,
      Validators validators,
      List<Contact> seeds,
      long peers,
      Predicate<PeerId> isConnected) {
    this.self = self;
    this.goal = goal;
    this.config = config;
    this.validators = validators;
    this.seeds = List.copyOf(seeds);
    this.isConnected = isConnected;
    this.target = Key.of(goal.request.key());
    this.crowded = peers == 0 ? 0 : config.k / 3.0 / peers;
    this.region = 24 * crowded;
    this.candidates = new TreeMap<>(target::compareDistances);
  }

  @Override
  public void handle(In<Start, Message, Long> in, long now, Outbox<Message, Long, Event> out) {
    nowMs = now;
    switch (in) {
      case In.Do<Start, Message, Long> command -> begin(out);
      case In.Answered<Start, Message, Long>(long question, var answer) -> {
        var candidate = asked.remove(question);
        if (telling.remove(question) != null) {
          took += confirmsStorage(goal.then.get(told - 1), answer) ? 1 : 0;
          tell(out);
        } else if (searching && candidate != null) {
          if (answer.type() == goal.request.type()) {
            answered(candidate, answer, out);
          } else {
            failed(candidate, NO_ANSWER, out);
          }
        }
      }
      case In.Failed<Start, Message, Long>(long question, var why) -> {
        var candidate = asked.remove(question);
        var gone = telling.remove(question);
        if (gone != null) {
          listening.remove(gone);
          tell(out);
        } else if (searching && candidate != null) {
          failed(candidate, why, out);
        }
      }
      case In.Fired<Start, Message, Long>(Long question) -> {
        var candidate = asked.get(question);
        if (searching && candidate != null) {
          lookAfter(candidate, question, out);
        }
      }
      default -> throw in.unexpected();
    }
  }

  /** Returns whether a response shows that the server has stored the record of the goal. */
  private boolean confirmsStorage(Message request, Message response) {
    return switch (request.type()) {
      case ADD_PROVIDER -> !Goal.isAddressless(request); // the protocol has no acknowledgement
      case GET_PROVIDERS ->
          response.providers().stream().anyMatch(provider -> provider.peer().equals(self));
      default -> request.type() == response.type();
    };
  }

  private void begin(Outbox<Message, Long, Event> out) {
    searching = true;
    for (int i = 0; i < seeds.size(); i++) {
      hear(seeds.get(i), i % config.paths);
    }
    tellFound(seeds, out);
    advance(out);
  }

  /** Tells where the sought peer is, as often as somebody says so: the first one may be wrong. */
  private void tellFound(List<Contact> contacts, Outbox<Message, Long, Event> out) {
    if (goal.request.type() == Message.Type.FIND_NODE) {
      contacts.stream()
          .filter(contact -> contact.peer().bytes().equals(goal.request.key()))
          .forEach(contact -> out.emit(new Event.Found(contact)));
    }
  }

  private boolean hear(Contact contact, int path) {
    return !contact.peer().equals(self)
        && candidates.putIfAbsent(contact.key(), new Candidate(contact, path)) == null;
  }

  private void answered(Candidate from, Message answer, Outbox<Message, Long, Event> out) {
    paceOf(from).learn(nowMs - from.askedMs);
    settle(from, State.ANSWERED);
    answers++;
    out.emit(new Event.Responded(from.contact.peer(), answer));
    answer.closerPeers().stream()
        .limit(2L * config.k)
        .filter(new DiversityFilter(24, MAX_ALIKE)::admits)
        .filter(contact -> hear(contact, from.path))
        .forEach(contact -> out.emit(new Event.Discovered(contact)));
    tellFound(answer.closerPeers(), out);
    if (goal.request.type() == Message.Type.GET_PROVIDERS) {
      for (var provider : answer.providers()) {
        if (providers.size() < goal.enough && providers.add(provider.peer())) {
          out.emit(new Event.Provider(provider));
        }
      }
    }
    if (goal.request.type() == Message.Type.GET_VALUE
        && answer.value() != null
        && answer.key().equals(goal.request.key())) {
      from.value = answer.value();
      found(answer.value(), out);
    }
    if (goal.enough > 0 && Math.max(values, providers.size()) >= goal.enough) {
      finish(out);
    } else {
      advance(out);
    }
  }

  private Pace paceOf(Candidate candidate) {
    return candidate.connected ? connectedPace : strangePace;
  }

  private void settle(Candidate candidate, State state) {
    settled += candidate.state == State.ASKED ? 1 : 0;
    candidate.state = state;
  }

  private void failed(Candidate candidate, Reason why, Outbox<Message, Long, Event> out) {
    settle(candidate, State.FAILED);
    out.emit(new Event.Failed(candidate.contact.peer(), why));
    advance(out);
  }

  /**
   * Compares a peer that has not answered with those that have: if all were waited for that have
   * vanished, a lookup would take many times as long.
   */
  private void lookAfter(Candidate candidate, long question, Outbox<Message, Long, Event> out) {
    long ageMs = nowMs - candidate.askedMs;
    if (ageMs >= Math.max(paceOf(candidate).after(3), NOT_LATE_MS)) {
      settle(candidate, State.LATE);
      advance(out);
      return;
    }
    out.after(LOOK_MS, question);
    if (candidate.state == State.ASKED && ageMs >= paceOf(candidate).after(1)) {
      settle(candidate, State.SLOW);
      advance(out);
    }
  }

  /** Others may have older values, or wrong ones. */
  private void found(Bytes value, Outbox<Message, Long, Event> out) {
    try {
      var key = goal.request.key();
      validators.check(key, value, nowMs);
      values++;
      if (best == null || validators.isBetter(key, value, best)) {
        best = value;
        out.emit(new Event.Value(value));
      }
    } catch (MalformedException e) {
      // It counts for nothing, and whoever has it is told the right one in the end.
    }
  }

  /** Asks as many as it may, and ends when there is nobody left to ask or to wait for. */
  private void advance(Outbox<Message, Long, Event> out) {
    // Late peers are still awaited, up to the request deadline, while there is no response at all.
    boolean waiting = answers == 0 && !asked.isEmpty();
    for (int path = 0; path < config.paths; path++) {
      waiting |= advance(path, out);
    }
    if (!waiting) {
      finish(out);
    }
  }

  /** Whether one of the nearest peers of a path has still to answer. */
  private boolean advance(int path, Outbox<Message, Long, Event> out) {
    int free = config.alpha / config.paths;
    for (var candidate : asked.values()) {
      free -= candidate.path == path && candidate.state == State.ASKED ? 1 : 0;
    }
    boolean waiting = false;
    for (var candidate : nearest(path)) {
      if (candidate.state == State.HEARD && free > 0) {
        free--;
        ask(candidate, out);
      }
      waiting |= candidate.state != State.ANSWERED;
    }
    return waiting;
  }

  /**
   * The k nearest of a path, or of all, and as many more as will most likely not answer. If they
   * stand where a third as many are to be expected, somebody has most likely made them up to hide
   * what is sought. Then it is all from where eight times k are to be expected (Sridhar et al.,
   * "Content Censorship in the InterPlanetary File System", NDSS 2024).
   */
  private List<Candidate> nearest(int path) {
    var nearest = new ArrayList<Candidate>();
    double count = 0;
    double reach = 0; // of the k nearest
    for (var candidate : candidates.values()) {
      if ((path != ALL && candidate.path != path)
          || candidate.state == State.FAILED
          || candidate.state == State.LATE) {
        continue;
      }
      double distance = target.distance(candidate.contact.key());
      if (count >= config.k
          && (reach > crowded || distance > region || count >= MOST_CROWDED * config.k)) {
        break;
      }
      nearest.add(candidate);
      count +=
          switch (candidate.state) {
            case ANSWERED -> 1;
            case HEARD, ASKED -> (answers + 1.0) / (settled + 1);
            default -> 0;
          };
      reach = count <= config.k ? distance : reach;
    }
    return nearest;
  }

  private void ask(Candidate candidate, Outbox<Message, Long, Event> out) {
    candidate.state = State.ASKED;
    candidate.askedMs = nowMs;
    candidate.connected = isConnected.test(candidate.contact.peer());
    asked.put(++questions, candidate);
    out.emit(new Event.Queried(candidate.contact.peer()));
    out.ask(candidate.contact.peer(), questions, goal.request);
    out.after(LOOK_MS, questions);
  }

  /**
   * Tells the nearest what there is to tell: the goal's messages, or a better value than theirs.
   */
  private void finish(Outbox<Message, Long, Event> out) {
    searching = false;
    for (var candidate : nearest(ALL)) {
      if (candidate.state == State.ANSWERED) {
        nearest.add(candidate.contact);
        if (best != null && !best.equals(candidate.value)) {
          var better = Message.put(goal.request.key(), best);
          out.ask(candidate.contact.peer(), ++questions, better);
        }
      }
    }
    listening.addAll(nearest);
    tell(out);
  }

  /**
   * When all have heard the last message, they are told the next one, and in the end it is over.
   */
  private void tell(Outbox<Message, Long, Event> out) {
    if (telling.isEmpty() && told < goal.then.size()) {
      for (var contact : listening) {
        telling.put(++questions, contact);
        out.ask(contact.peer(), questions, goal.then.get(told));
      }
      told++;
    }
    if (telling.isEmpty()) {
      out.emit(new Event.Finished(nearest, took));
    }
  }
}
