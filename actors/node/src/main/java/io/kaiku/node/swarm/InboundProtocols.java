package io.kaiku.node.swarm;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.ProtocolInUseException;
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
 * The table from protocol ids to the handlers of inbound substreams. Thread-safe.
 *
 * <p>The ids of a module stay supported for as long as the peer runs. Substreams that arrive while
 * the module's actor restarts are queued until the restart is complete, because a remote peer would
 * take the multistream-select response {@code na} to mean that the protocol is not supported at
 * all.
 */
public final class InboundProtocols {

  /**
   * The maximum number of substreams per protocol id that are queued while its actor restarts.
   * Further ones are reset.
   */
  private static final int MAX_PARKED = 256;

  private final Map<String, Binding> bindings = new ConcurrentHashMap<>();
  private final Set<String> withheld = ConcurrentHashMap.newKeySet();
  private final Tools tools;
  private final Runnable onChanged;

  /**
   * The number of inbound substreams that the application is serving. It includes one extra count
   * until {@link #drain} is called, so that it cannot reach zero before the shutdown.
   */
  private final AtomicInteger served = new AtomicInteger(1);

  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile boolean draining;

  /**
   * Creates an empty table.
   *
   * @param onChanged runs after the set of supported ids has changed
   */
  public InboundProtocols(Tools tools, Runnable onChanged) {
    this.tools = tools;
    this.onChanged = onChanged;
  }

  /** Reserves protocol ids for a module, which installs its handler later. */
  public void reserve(String module, List<String> protocols) {
    for (String protocol : protocols) {
      Binding binding = new Binding(module, true);
      Binding existing = bindings.putIfAbsent(protocol, binding);
      if (existing != null) {
        throw new IllegalStateException(
            "module "
                + module
                + " cannot register "
                + protocol
                + ": it is already handled by "
                + existing.owner);
      }
    }
    onChanged.run();
  }

  /**
   * Installs the handler of the given protocol ids. A module's handler replaces its previous one.
   *
   * @param owner the name of a module, or another name for the application
   */
  public Registration handle(String owner, List<String> protocols, Consumer<Substream> handler) {
    List<Substream> waiting = install(owner, protocols, handler);
    onChanged.run();
    waiting.forEach(substream -> invoke(handler, substream));
    return () -> {
      protocols.forEach(protocol -> uninstall(protocol, handler));
      onChanged.run();
    };
  }

  /** Returns the currently supported protocol ids, sorted. */
  public Set<String> ids() {
    Set<String> ids = new TreeSet<>(bindings.keySet());
    ids.removeAll(withheld);
    return ids;
  }

  /** Disables or re-enables a protocol id. */
  void withhold(String protocol, boolean disabled) {
    if (disabled ? withheld.add(protocol) : withheld.remove(protocol)) {
      onChanged.run();
    }
  }

  /** Returns whether a protocol id is currently supported. */
  public boolean supports(String protocol) {
    return bindings.containsKey(protocol) && !withheld.contains(protocol);
  }

  /** Passes a negotiated substream to its handler. */
  public void dispatch(Substream substream) {
    Binding binding = bindings.get(substream.protocol());
    if (binding == null) {
      substream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      return;
    }
    if (!binding.reserved) {
      served.incrementAndGet();
      var unused = substream.closed().thenRun(this::onServed);
      if (draining) {
        substream.reset(ErrorCode.SHUTDOWN);
        return;
      }
    }
    Consumer<Substream> handler;
    synchronized (binding) {
      handler = binding.handler;
      if (handler == null && binding.reserved && park(substream, binding.parked)) {
        return;
      }
    }
    if (handler == null) {
      tools.counters().count("inbound.not_handled");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    } else {
      invoke(handler, substream);
    }
  }

  /**
   * Rejects further inbound substreams for the application. Modules keep receiving theirs until
   * they stop.
   *
   * @return completes when the substreams that the application is serving have ended
   */
  public CompletionStage<Void> drain() {
    if (!draining) {
      draining = true;
      onServed();
    }
    return drained;
  }

  private void onServed() {
    if (served.decrementAndGet() == 0) {
      drained.complete(null);
    }
  }

  /** Resets all substreams that are queued for a handler. */
  public void close() {
    for (Binding binding : bindings.values()) {
      synchronized (binding) {
        binding.parked.forEach(substream -> substream.reset(ErrorCode.SHUTDOWN));
        binding.parked.clear();
      }
    }
  }

  private synchronized List<Substream> install(
      String owner, List<String> protocols, Consumer<Substream> handler) {
    for (String protocol : protocols) {
      Binding binding = bindings.get(protocol);
      if (binding != null && !(binding.reserved && binding.owner.equals(owner))) {
        throw new ProtocolInUseException(protocol + " is already handled by " + binding.owner);
      }
    }
    List<Substream> waiting = new ArrayList<>();
    for (String protocol : protocols) {
      Binding binding = bindings.computeIfAbsent(protocol, free -> new Binding(owner, false));
      waiting.addAll(binding.setHandler(handler));
    }
    return waiting;
  }

  /** Removes a handler, unless another one has replaced it. */
  @SuppressWarnings("ReferenceEquality") // handlers are compared by identity
  private synchronized void uninstall(String protocol, Consumer<Substream> handler) {
    Binding binding = bindings.get(protocol);
    if (binding != null && binding.handler == handler) {
      binding.setHandler(null);
      if (!binding.reserved) {
        bindings.remove(protocol);
      }
    }
  }

  private void invoke(Consumer<Substream> handler, Substream substream) {
    try {
      handler.accept(substream);
    } catch (RuntimeException e) {
      tools.counters().count("inbound.handler_threw");
      tools.log().note("inbound.handler_threw", substream.connection().remotePeer(), e::toString);
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  /**
   * Queues a substream until a handler is installed, replacing any older one from the same
   * connection. Returns false if the queue is full.
   */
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

  /** The owner and the handler of one protocol id. */
  private static final class Binding {
    final String owner;
    final boolean reserved;
    final Deque<Substream> parked = new ArrayDeque<>();
    volatile @Nullable Consumer<Substream> handler;

    Binding(String owner, boolean reserved) {
      this.owner = owner;
      this.reserved = reserved;
    }

    /** Replaces the handler, and removes and returns the substreams that were queued for one. */
    synchronized List<Substream> setHandler(@Nullable Consumer<Substream> next) {
      handler = next;
      List<Substream> waiting = List.copyOf(parked);
      parked.clear();
      return waiting;
    }
  }
}
