package io.kaiku.testkit;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.actor.DurableSettings;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.config.PekkoSettings;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.OwnerControl;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.jspecify.annotations.Nullable;

/**
 * Real event buses that are connected in memory. It opens no port, and each method returns when its
 * effect has taken place, so a test needs no sleep. Thread-safe.
 *
 * <pre>{@code
 * try (var network = new TestNetwork()) {
 *   Inbox<Order> billed = Inbox.of(network.bus("billing").topic("orders", ORDERS));
 *   network.partition("billing");
 *   network.bus("shop").topic("orders", ORDERS).publish(order);
 *   network.heal();
 *   assertEquals(order, billed.take().value());
 * }
 * }</pre>
 *
 * <p>Each bus has a name, under which it is in the address book of all others. It keeps its peer ID
 * and its store across restarts. Time is real, so a queue group takes three seconds to notice a
 * killed member.
 */
public final class TestNetwork implements AutoCloseable {

  /**
   * Settings that keep a bus off the host's network and away from real stores and keepers, whatever
   * the application's configuration says.
   */
  private static final String ISOLATED =
      """
      kaiku.node.access = open
      kaiku.mdns.enabled = off
      kaiku.gossipsub.publish.min-ack-timeout = 5s
      kaiku.streams.overlay = off
      kaiku.trust { ticket = off, ticket-file = "" }
      kaiku.durable { keep = [], jdbc.url = "", topic.keepers = [], topic.delay-leases = off }
      kaiku.durable { topics = null, topics = {} }
      kaiku.durable.catalogue { enabled = off, managers = all, prefixes = [] }
      """;

  private final TemporaryStores stores = new TemporaryStores();
  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "kaiku-test", PekkoSettings.config());
  private final Map<String, Member> members = new LinkedHashMap<>();

  /** The settings with the keepers and the order, by topic. */
  private final Map<String, String> manifests = new LinkedHashMap<>();

  private int lastKeeper;
  private int sides;
  private boolean takesNewTopics;
  private Duration timerAdvance = Duration.ZERO;
  private boolean closed;

  /** Creates a network without buses. */
  public TestNetwork() {}

  /**
   * Returns the running bus with a name, and starts it if there is none. It is then connected to
   * every bus on its side of the partitions.
   *
   * @param name a letter, and up to 39 letters, digits, dots, hyphens and underscores
   */
  public synchronized EventBus bus(String name) {
    forgetClosed();
    Member member = members.get(name);
    return member != null && member.bus != null
        ? member.bus
        : start(name, member == null ? builder -> {} : member.options);
  }

  /**
   * Starts a bus with options, such as a data centre or settings, which also apply after a restart.
   *
   * @throws IllegalStateException if a bus with this name is running
   */
  public synchronized EventBus start(String name, Consumer<EventBusBuilder> options) {
    forgetClosed();
    Member member = members.getOrDefault(name, new Member(name));
    if (closed || member.bus != null) {
      throw new IllegalStateException(
          closed ? "the network is closed" : name + " is already running");
    }
    String store = stores.directoryOf(member.identity.peerId()).toString();
    EventBusBuilder builder =
        EventBus.builder()
            .config(ISOLATED)
            .config("kaiku.durable.directory = " + ConfigUtil.quoteString(store));
    manifests.values().forEach(builder::config);
    options.accept(builder);
    builder
        .listen("/memory/0")
        .peer()
        .name(name)
        .identity(member.identity)
        .portMapping(false)
        .system(system);
    // The successor of a killed bus dials at once, and the later connection would share the
    // refusal.
    running().stream()
        .filter(other -> other.side == member.side)
        .forEach(other -> other.gate(member, true));
    EventBus bus = builder.startBlocking();
    try {
      bus.rpc().addressBook().put(name, bus.id());
    } catch (RuntimeException invalidName) {
      bus.close();
      throw invalidName;
    }
    OwnerControl.advanceTimers(bus.peer(), timerAdvance);
    member.bus = bus;
    member.options = options;
    members.put(name, member);
    members
        .values()
        .forEach(
            other -> bus.rpc().addressBook().put(other.name, other.identity.peerId().toString()));
    for (Member other : running()) {
      Objects.requireNonNull(other.bus).rpc().addressBook().put(name, bus.id());
      member.link(other);
    }
    return bus;
  }

  /**
   * Starts one keeper of some durable topics, like {@link #keep(int, String...)}, and returns its
   * name.
   */
  public String keep(String... topics) {
    return keep(1, topics).getFirst();
  }

  /**
   * Starts the keepers of some durable topics, like {@link #keepOrdered(int, String...)}, but a
   * lone keeper takes no topic that is created at run time.
   */
  public synchronized List<String> keep(int count, String... topics) {
    if (topics.length == 0) {
      throw new IllegalArgumentException("expected at least one topic to keep");
    }
    return startKeepers(count, count > 1, topics);
  }

  /**
   * Starts one keeper of ordered topics, like {@link #keepOrdered(int, String...)}, and returns its
   * name.
   */
  public String keepOrdered(String... topics) {
    return keepOrdered(1, topics).getFirst();
  }

  /**
   * Starts the keepers of some ordered topics, and of those that any bus {@linkplain
   * EventBus#catalogue creates at run time}. They are buses like any other, and their stores are
   * deleted with the network.
   *
   * <p>Several keepers form a group, which takes a few seconds and needs the dependency {@code
   * io.kaiku:kaiku-keeper-group}. An event is then acknowledged once a majority has it.
   *
   * @param count 1 to 7
   * @param topics may be empty; these topics cannot be changed or deleted at run time
   * @return their names: {@code keeper-1}, {@code keeper-2} and so on
   * @throws IllegalStateException if an earlier call has started keepers of one of the topics, or
   *     the group cannot be founded
   */
  public synchronized List<String> keepOrdered(int count, String... topics) {
    return startKeepers(count, true, topics);
  }

  private List<String> startKeepers(int count, boolean hasCatalogue, String... topics) {
    if (count < 1 || count > GroupPlan.MAX_KEEPERS) {
      throw new IllegalArgumentException(
          "expected 1 to " + GroupPlan.MAX_KEEPERS + " keepers, but got " + count);
    }
    List<Member> keepers = addKeepers(count, topics);
    String fellows = "kaiku.durable.topic.keepers = " + idsOf(keepers);
    if (hasCatalogue) {
      takesNewTopics = true;
      keepers.forEach(keeper -> keeper.options = builder -> builder.keepOrdered().config(fellows));
    }
    List<String> names = startAll(keepers);
    if (count > 1) {
      foundGroup(keepers, topics);
    }
    return names;
  }

  private static void foundGroup(List<Member> keepers, String... topics) {
    SequencedMap<PeerId, String> places = new LinkedHashMap<>();
    keepers.forEach(keeper -> places.put(keeper.identity.peerId(), ""));
    Peer founder = keepers.getFirst().peer();
    Waits.await(
        founder
            .runtime()
            .durableModule()
            .catalogue()
            .found(founder.id(), new GroupPlan(places, ""), progress -> {}),
        "founding the keeper group");
    for (String topic : topics) {
      Waits.await(
          EventBus.of(founder).catalogue().declare(TopicDefinition.of(topic)),
          "creating the topic " + topic);
    }
  }

  private List<Member> addKeepers(int count, String... topics) {
    for (String topic : topics) {
      DurableSettings.checkName(topic);
      if (manifests.containsKey(topic)) {
        throw new IllegalStateException("the topic " + topic + " already has keepers");
      }
    }
    List<Member> keepers = Stream.generate(this::addKeeper).limit(count).toList();
    for (String topic : topics) {
      manifests.put(
          topic,
          "kaiku.durable.topics."
              + ConfigUtil.quoteString(topic)
              + " { keepers = "
              + idsOf(keepers)
              + " }");
    }
    return keepers;
  }

  private static List<String> idsOf(List<Member> keepers) {
    return keepers.stream()
        .map(keeper -> ConfigUtil.quoteString(keeper.identity.peerId().toString()))
        .toList();
  }

  private List<String> startAll(List<Member> keepers) {
    List<String> names = keepers.stream().map(keeper -> keeper.name).toList();
    names.forEach(this::bus);
    return names;
  }

  /** Stops a bus gracefully, as a deployment does. */
  public void stop(String name) {
    Peer peer;
    synchronized (this) {
      peer = runningMember(name).peer();
    }
    // The stop waits for handlers, which may use this network.
    Waits.await(peer.stop(), "stopping " + name);
    forgetClosed();
  }

  /**
   * Stops a bus as a crash does: it finishes nothing, and notifies no other bus. Handlers that are
   * running are not interrupted, except those of durable consumers.
   *
   * <p>The keys and unacknowledged messages of a durable consumer pass to another after ten
   * seconds. A handler may kill its own bus, to test an event that crashes its process.
   */
  public synchronized void kill(String name) {
    Member member = runningMember(name);
    running().forEach(other -> member.setReachable(other, false));
    member.peer().runtime().services().stop();
    OwnerControl.abortAll(member.peer());
    // The stop would wait for the handlers that are running.
    Waits.await(member.handle().stop(), "killing " + name);
    // A successor needs the store before that stop has ended.
    member.peer().runtime().durableModule().close();
    var unused = member.peer().stop();
    forget(member);
  }

  /**
   * Stops a bus gracefully if it is running, and returns its successor, which has no subscriptions
   * or services yet.
   */
  public EventBus restart(String name) {
    if (isRunning(name)) {
      stop(name);
    }
    return bus(name);
  }

  /**
   * Replaces the disk of a keeper: kills it if it is running, deletes its store, and returns its
   * successor, which fetches the events from the other keepers.
   *
   * @see #awaitReplicated
   */
  public synchronized EventBus wipe(String name) {
    if (isRunning(name)) {
      kill(name);
    }
    stores.delete(member(name).identity.peerId());
    return bus(name);
  }

  /**
   * Waits until a subscription exists, has handled every stored event or made it a dead letter, and
   * has stored its position. This includes the messages that await their acknowledgement or another
   * attempt, and the dead letters that are being retried. It takes three seconds longer while a
   * keeper is unreachable.
   *
   * @param log a durable topic or its dead letters, at any running bus
   * @throws AssertionError after 30 seconds; it has the status of the topic
   */
  public void awaitCaughtUp(EventLog<?> log, String subscription) {
    awaitSubscription(
        log,
        subscription,
        "to catch up",
        status -> status.lag() == 0 && status.pendingRetries() == 0);
  }

  /**
   * Waits until an event of a key has failed and awaits another attempt, and returns it, for
   * example to {@linkplain EventLog#skip skip} it. Give the consumer a long back-off or unlimited
   * attempts, so that the event stays blocked.
   *
   * @param log a durable topic or its dead letters, at any running bus
   * @param key its {@link BlockedEvent#key}, which is empty for an event without one
   * @throws AssertionError after 30 seconds; it has the status of the topic
   */
  public BlockedEvent awaitBlocked(EventLog<?> log, String subscription, String key) {
    Predicate<BlockedEvent> isAwaited =
        event -> event.key().equals(key) && event.nextAttempt().isPresent();
    LogStatus.Subscription blocked =
        awaitSubscription(
            log,
            subscription,
            "to have a blocked event with the key \"" + key + "\"",
            status -> status.blocked().stream().anyMatch(isAwaited));
    return blocked.blocked().stream().filter(isAwaited).findFirst().orElseThrow();
  }

  /**
   * Waits until the status of a subscription meets a condition, such as a certain lag, and returns
   * that status.
   *
   * @param log a durable topic or its dead letters, at any running bus
   * @throws AssertionError after 30 seconds; it has the status of the topic
   */
  public LogStatus.Subscription awaitSubscription(
      EventLog<?> log, String subscription, Predicate<LogStatus.Subscription> condition) {
    return awaitSubscription(log, subscription, "to meet the condition", condition);
  }

  private static LogStatus.Subscription awaitSubscription(
      EventLog<?> log,
      String name,
      String expectation,
      Predicate<LogStatus.Subscription> condition) {
    Predicate<LogStatus.Subscription> hasName = each -> each.name().equals(name);
    LogStatus met =
        Waits.await(
            log,
            "the subscription " + name + " " + expectation,
            status ->
                Waits.isReplicated(status)
                    && status.subscriptions().stream()
                        .anyMatch(hasName.and(LogStatus.Subscription::reported).and(condition)));
    return met.subscriptions().stream().filter(hasName).findFirst().orElseThrow();
  }

  /**
   * Declares a table, and returns it as a bus has it. It first starts a keeper, unless {@link
   * #keepOrdered} has started some.
   */
  public <T> Table<T> table(String bus, String name, Codec<T> codec) {
    synchronized (this) {
      if (!takesNewTopics) {
        keepOrdered();
      }
    }
    Waits.await(
        bus(bus).catalogue().declare(TopicDefinition.table(name)), "creating the table " + name);
    return bus(bus).table(name, codec);
  }

  /**
   * Waits until a view has a value for a key, or with null, until it has none. A view follows a
   * write a little after its acknowledgement.
   *
   * @throws AssertionError after 30 seconds; it has the value of the key
   */
  public <T> void awaitValue(TableView<T> view, String key, @Nullable T expected) {
    Waits.until(
        () -> Objects.deepEquals(view.get(key), expected),
        () ->
            expected
                + " for the key "
                + key
                + ", but the view has "
                + view.get(key)
                + view.problem().map(problem -> ", and " + problem).orElse(""));
  }

  /** Declares a table like {@link #table}, and returns its timers as a bus has them. */
  public <T> Timers<T> timers(String bus, String table, Codec<T> codec) {
    var unused = table(bus, table, codec);
    return bus(bus).timers(table, codec);
  }

  /**
   * Moves the clock of all timers forward, so that those which are due within a time fire now. It
   * does not wait for their handlers, and changes no other clock.
   */
  public synchronized void advanceTimers(Duration time) {
    if (time.isNegative()) {
      throw new IllegalArgumentException(
          "the clock of timers cannot go back, but the time is " + time);
    }
    timerAdvance = timerAdvance.plus(time);
    running().forEach(member -> OwnerControl.advanceTimers(member.peer(), timerAdvance));
  }

  /**
   * Hands a leadership, or all keys, entities or timers of a name, over to one bus, and waits until
   * it has them. The other running candidates stand by until the next move.
   *
   * @param name that of a leader, of keys, of a service or of a table of timers
   * @throws AssertionError after 30 seconds
   */
  public void moveOwnership(String name, String bus) {
    Peer successor;
    synchronized (this) {
      successor = runningMember(bus).peer();
      if (!OwnerControl.pause(successor, name, false)) {
        throw new IllegalArgumentException(bus + " is no candidate for " + name);
      }
      running().stream()
          .filter(member -> !member.name.equals(bus))
          .forEach(member -> OwnerControl.pause(member.peer(), name, true));
    }
    Waits.until(() -> OwnerControl.ownsAll(successor, name), () -> bus + " to own " + name);
  }

  /**
   * Waits until all reachable keepers have every event of a topic, so that the test can destroy
   * another one.
   *
   * @param log a durable topic or its dead letters, at any running bus
   * @throws AssertionError after 30 seconds; it has the status of the topic
   */
  public void awaitReplicated(EventLog<?> log) {
    Waits.await(log, "all keepers to have all events", Waits::isReplicated);
  }

  /**
   * Cuts some buses off from all others, until {@link #heal}. They stay connected to each other.
   */
  public synchronized void partition(String... names) {
    List<Member> cut = Arrays.stream(names).map(this::member).toList();
    int side = ++sides;
    cut.forEach(member -> member.side = side);
    linkAll();
  }

  /** Ends all partitions. */
  public synchronized void heal() {
    members.values().forEach(member -> member.side = 0);
    linkAll();
  }

  /** Stops all buses, the keepers last, and deletes their stores. */
  @Override
  public void close() {
    List<Peer> peers;
    synchronized (this) {
      closed = true;
      peers = running().stream().map(Member::peer).toList();
    }
    try {
      // A consumer whose keepers have gone would wait until its last commit times out.
      stopAll(peers.stream().filter(peer -> !peer.runtime().durableModule().isKeeper()));
      stopAll(peers.stream());
    } finally {
      system.terminate();
    }
    stores.deleteAll();
  }

  private static void stopAll(Stream<Peer> peers) {
    peers.map(Peer::stop).toList().forEach(stopped -> Waits.await(stopped, "closing the network"));
  }

  private Member addKeeper() {
    String name;
    do {
      name = "keeper-" + ++lastKeeper;
    } while (members.containsKey(name));
    var keeper = new Member(name);
    members.put(name, keeper);
    return keeper;
  }

  private synchronized boolean isRunning(String name) {
    forgetClosed();
    return member(name).bus != null;
  }

  /** Forgets the buses that have stopped, also those that the test has closed itself. */
  private synchronized void forgetClosed() {
    List<Member> stopped =
        running().stream()
            .filter(member -> member.peer().stopped().toCompletableFuture().isDone())
            .toList();
    stopped.forEach(member -> member.bus = null);
    stopped.forEach(this::forget);
  }

  private Member member(String name) {
    Member member = members.get(name);
    if (member == null) {
      throw new IllegalArgumentException(
          "there is no bus " + name + "; the network has " + members.keySet());
    }
    return member;
  }

  private Member runningMember(String name) {
    Member member = member(name);
    if (member.bus == null) {
      throw new IllegalStateException(name + " is not running");
    }
    return member;
  }

  private List<Member> running() {
    return members.values().stream().filter(member -> member.bus != null).toList();
  }

  private void forget(Member member) {
    member.bus = null;
    running().forEach(other -> other.awaitDisconnected(member));
  }

  private void linkAll() {
    forgetClosed();
    List<Member> all = running();
    for (int i = 0; i < all.size(); i++) {
      for (Member other : all.subList(0, i)) {
        all.get(i).link(other);
      }
    }
  }
}
