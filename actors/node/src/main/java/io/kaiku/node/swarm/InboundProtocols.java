package io.kaiku.node.swarm;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Who answers which protocol. The ids of modules are answered for as long as the peer runs:
 * substreams that arrive while the actor of a module is being restarted are parked for its next
 * incarnation, because {@code na} would tell the remote peer for good that we do not speak the
 * protocol. Thread-safe.
 */
public final class InboundProtocols {

  /** Substreams parked per protocol id; one more is reset. */
  private static final int MAX_PARKED = 256;

  private final Map<String, Slot> slots = new ConcurrentHashMap<>();
  private final Set<String> withheld = ConcurrentHashMap.newKeySet();
  private final Tools tools;
  private final Runnable changed;

  /** Substreams of others that users serve, and one more until the peer stops. */
  private final AtomicInteger served = new AtomicInteger(1);

  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile boolean draining;

  /**
   * Creates an empty table.
   *
   * @param changed run after the set of ids has changed
   */
  public InboundProtocols(Tools tools, Runnable changed) {
    this.tools = tools;
    this.changed = changed;
  }

  /** Promises that a module will answer these ids. */
  public void reserve(String module, List<String> protocols) {
    for (String protocol : protocols) {
      Slot slot = new Slot(module, true);
      Slot former = slots.putIfAbsent(protocol, slot);
      if (former != null) {
        throw new IllegalStateException(
            protocol + " of " + module + " is answered by " + former.owner + " already");
      }
    }
    changed.run();
  }

  /**
   * Lets a handler answer these ids; of a module it replaces the former one.
   *
   * @param owner the module, or a name for users
   */
  public Registration handle(String owner, List<String> protocols, Consumer<Substream> handler) {
    List<Substream> waiting = install(owner, protocols, handler);
    changed.run();
    waiting.forEach(substream -> open(handler, substream));
    return () -> {
      protocols.forEach(protocol -> uninstall(protocol, handler));
      changed.run();
    };
  }

  /** Every id that is answered now, sorted. */
  public Set<String> ids() {
    Set<String> ids = new TreeSet<>(slots.keySet());
    ids.removeAll(withheld);
    return ids;
  }

  /** Has an id count as not answered, or as answered again. */
  void withhold(String protocol, boolean held) {
    if (held ? withheld.add(protocol) : withheld.remove(protocol)) {
      changed.run();
    }
  }

  /** Whether an id is answered. */
  public boolean supports(String protocol) {
    return slots.containsKey(protocol) && !withheld.contains(protocol);
  }

  /** Gives a negotiated substream to its handler. */
  public void dispatch(Substream substream) {
    Slot slot = slots.get(substream.protocol());
    if (slot == null) {
      substream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      return;
    }
    if (!slot.module) {
      served.incrementAndGet();
      var unused = substream.closed().thenRun(this::served);
      if (draining) {
        substream.reset(ErrorCode.SHUTDOWN);
        return;
      }
    }
    Consumer<Substream> handler;
    synchronized (slot) {
      handler = slot.handler;
      if (handler == null && slot.module && park(substream, slot.parked)) {
        return;
      }
    }
    if (handler == null) {
      tools.counters().count("inbound.not_handled");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    } else {
      open(handler, substream);
    }
  }

  /**
   * Refuses what others want to open with users from now on; modules go on until they are stopped.
   *
   * @return completes when what users serve has ended
   */
  public CompletionStage<Void> drain() {
    if (!draining) {
      draining = true;
      served();
    }
    return drained;
  }

  private void served() {
    if (served.decrementAndGet() == 0) {
      drained.complete(null);
    }
  }

  /** Resets what is parked. */
  public void close() {
    for (Slot slot : slots.values()) {
      synchronized (slot) {
        slot.parked.forEach(substream -> substream.reset(ErrorCode.SHUTDOWN));
        slot.parked.clear();
      }
    }
  }

  private synchronized List<Substream> install(
      String owner, List<String> protocols, Consumer<Substream> handler) {
    for (String protocol : protocols) {
      Slot slot = slots.get(protocol);
      if (slot != null && !(slot.module && slot.owner.equals(owner))) {
        throw new IllegalStateException(protocol + " is answered by " + slot.owner + " already");
      }
    }
    List<Substream> waiting = new ArrayList<>();
    for (String protocol : protocols) {
      Slot slot = slots.computeIfAbsent(protocol, free -> new Slot(owner, false));
      waiting.addAll(slot.handledBy(handler));
    }
    return waiting;
  }

  /** Only the handler that is installed can be taken out. */
  @SuppressWarnings(
      "ReferenceEquality") // handlers are told apart by who they are, not by what they equal
  private synchronized void uninstall(String protocol, Consumer<Substream> handler) {
    Slot slot = slots.get(protocol);
    if (slot != null && slot.handler == handler) {
      slot.handledBy(null);
      if (!slot.module) {
        slots.remove(protocol);
      }
    }
  }

  private void open(Consumer<Substream> handler, Substream substream) {
    try {
      handler.accept(substream);
    } catch (RuntimeException bug) {
      tools.counters().count("inbound.handler_threw");
      tools.log().note("inbound.handler_threw", substream.connection().remotePeer(), bug::toString);
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  /** A newer substream of the same connection takes the place of an older one. */
  private boolean park(Substream substream, Deque<Substream> parked) {
    long connection = substream.connection().id();
    parked.stream()
        .filter(old -> old.connection().id() == connection)
        .forEach(old -> old.reset(ErrorCode.SUPPLANTED));
    parked.removeIf(old -> old.connection().id() == connection);
    if (parked.size() >= MAX_PARKED) {
      return false;
    }
    tools.counters().count("inbound.parked");
    parked.add(substream);
    return true;
  }

  /** An id, and who answers it. */
  private static final class Slot {
    final String owner;
    final boolean module;
    final Deque<Substream> parked = new ArrayDeque<>();
    volatile @Nullable Consumer<Substream> handler;

    Slot(String owner, boolean module) {
      this.owner = owner;
      this.module = module;
    }

    /** Replaces the handler; what has waited for it. */
    synchronized List<Substream> handledBy(@Nullable Consumer<Substream> next) {
      handler = next;
      List<Substream> waiting = List.copyOf(parked);
      parked.clear();
      return waiting;
    }
  }
}
