package io.kaiku.nat.portmap.actor;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nat.portmap.core.PortMapper;
import io.kaiku.nat.portmap.core.PortMapper.Command;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.mapping.PortMappings.Event;
import io.kaiku.reach.mapping.PortMappings.Mapped;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link PortMapper} against the default gateway, and deletes the mappings at shutdown. One
 * instance serves one peer.
 */
public final class PortMappingModule
    extends MachineModule<Command, Void, PortMapper.Refresh, Event> {
  private static final Logger LOG = LoggerFactory.getLogger(PortMappingModule.class);

  /** The timeout for mapping all ports. It also ends a response that arrives very slowly. */
  private static final long TIMEOUT_MS = 30_000;

  private final boolean allowPrivate;
  private final RouterClient gateway = new RouterClient();

  /** Confines the router client to one virtual thread, which exits when it is idle. */
  private final ExecutorService executor =
      new ThreadPoolExecutor(
          0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), Thread.ofVirtual().factory());

  private volatile Future<?> latestRequest = CompletableFuture.completedFuture(null);
  private volatile Optional<Mapped> mapped = Optional.empty();
  private volatile boolean stopping;

  /** Creates a module that accepts a private external address only if {@code allowPrivate}. */
  public PortMappingModule(boolean allowPrivate) {
    super("port-mapping", Command.class, List.of());
    this.allowPrivate = allowPrivate;
  }

  /** Returns the latest result, or empty before the first request has completed. */
  public Optional<Mapped> mapped() {
    return mapped;
  }

  @Override
  protected PortMapper machine(ProtocolContext context) {
    return new PortMapper(allowPrivate);
  }

  @Override
  protected Carrier<Void> carrier() {
    return new Carrier<>() {};
  }

  @Override
  protected Command whenSelfChanges(ProtocolContext context) {
    return new PortMapper.ListenersChanged(context.self().listenAddresses());
  }

  @Override
  protected void happened(Event event, Life<Command, Void> incarnation) {
    ProtocolContext context = incarnation.context();
    if (stopping) {
      return;
    }
    switch (event) {
      case PortMappings.Ask(var ports) -> {
        Future<?> request = executor.submit(() -> incarnation.self().tell(gateway.map(ports)));
        latestRequest = request;
        var unused = context.tools().alarms().in(TIMEOUT_MS, () -> request.cancel(true));
      }
      case Mapped result -> {
        mapped = Optional.of(result);
        context.self().mapped(result.addresses());
        if (result.addresses().isEmpty()) {
          LOG.warn("peer {}: {}", context.localPeer(), result.how());
        } else {
          LOG.info(
              "peer {} is mapped to {} {}", context.localPeer(), result.addresses(), result.how());
        }
      }
    }
  }

  @Override
  public Optional<Command> farewell(Runnable flushed) {
    stopping = true;
    latestRequest.cancel(true);
    executor.execute(
        () -> {
          try {
            gateway.unmap();
          } catch (IOException | MalformedException e) {
            LOG.warn(
                "the port mappings could not be removed from the router: {}", Causes.describe(e));
          } finally {
            flushed.run();
          }
        });
    return Optional.of(new PortMapper.ListenersChanged(List.of()));
  }
}
