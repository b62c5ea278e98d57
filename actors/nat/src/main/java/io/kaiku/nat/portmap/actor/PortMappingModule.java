package io.kaiku.nat.portmap.actor;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.mapping.PortMappings.Command;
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

/** Runs {@link PortMappings} with our router, and ends the mappings at a stop. Serves one peer. */
public final class PortMappingModule extends MachineModule<Command, Void, PortMappings.Due, Event> {
  private static final Logger LOG = LoggerFactory.getLogger(PortMappingModule.class);

  /** For all that is said with the router at a time, however slowly it answers. */
  private static final long DEADLINE_MS = 30_000;

  private final boolean withPrivate;
  private final GatewayClient router = new GatewayClient();

  /** The one thread that talks to the router; it ends when there is nothing to say. */
  private final ExecutorService talks =
      new ThreadPoolExecutor(
          0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), Thread.ofVirtual().factory());

  private volatile Future<?> talk = CompletableFuture.completedFuture(null);
  private volatile Optional<Mapped> mapped = Optional.empty();
  private volatile boolean stopping;

  /** A module for networks between NATs that are private ones, or not. */
  public PortMappingModule(boolean withPrivate) {
    super("port-mapping", Command.class, List.of());
    this.withPrivate = withPrivate;
  }

  /** What the router has said last; empty before that. */
  public Optional<Mapped> mapped() {
    return mapped;
  }

  @Override
  protected PortMappings machine(ProtocolContext context) {
    return new PortMappings(withPrivate);
  }

  @Override
  protected Carrier<Void> carrier() {
    return new Carrier<>() {};
  }

  @Override
  protected Command whenSelfChanges(ProtocolContext context) {
    return new PortMappings.Listening(context.self().listenAddresses());
  }

  @Override
  protected void happened(Event event, Life<Command, Void> life) {
    ProtocolContext context = life.context();
    if (stopping) {
      return;
    }
    switch (event) {
      case PortMappings.Ask(var ports) -> {
        Future<?> begun = talks.submit(() -> life.self().tell(router.map(ports)));
        talk = begun;
        var unused = context.tools().alarms().in(DEADLINE_MS, () -> begun.cancel(true));
      }
      case Mapped now -> {
        mapped = Optional.of(now);
        context.self().mapped(now.addresses());
        if (now.addresses().isEmpty()) {
          LOG.warn("peer {}: {}", context.localPeer(), now.how());
        } else {
          LOG.info("peer {} is mapped to {} {}", context.localPeer(), now.addresses(), now.how());
        }
      }
    }
  }

  @Override
  public Optional<Command> farewell(Runnable flushed) {
    stopping = true;
    talk.cancel(true);
    talks.execute(
        () -> {
          try {
            router.unmap();
          } catch (IOException | MalformedException e) {
            LOG.warn("the port mappings could not be removed from the gateway: {}", e.getMessage());
          } finally {
            flushed.run();
          }
        });
    return Optional.of(new PortMappings.Listening(List.of()));
  }
}
