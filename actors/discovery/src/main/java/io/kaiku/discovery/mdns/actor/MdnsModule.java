package io.kaiku.discovery.mdns.actor;

import io.kaiku.discovery.mdns.core.Mdns;
import io.kaiku.discovery.mdns.core.MdnsPacket;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.typed.Behavior;

/**
 * Runs the {@link Mdns} state machine in a peer, on {@link MulticastSockets}. One instance serves
 * one peer. The public methods are thread-safe.
 */
public final class MdnsModule implements ProtocolModule<Mdns.Command> {
  /**
   * How long a socket's reader thread waits for the actor to take a packet. The wait needs a limit,
   * because an actor that restarts never takes the packet.
   */
  private static final long HANDOFF_TIMEOUT_SECONDS = 5;

  private final MdnsSettings settings;
  private final Map<PeerId, List<Multiaddr>> discovered = new ConcurrentHashMap<>();

  /** Creates the module. It runs regardless of {@link MdnsSettings#enabled}. */
  public MdnsModule(MdnsSettings settings) {
    this.settings = settings;
  }

  /**
   * Returns the unauthenticated addresses announced for a peer, without {@code /p2p}; may be empty.
   */
  public List<Multiaddr> addresses(PeerId peer) {
    return discovered.getOrDefault(peer, List.of());
  }

  /** Returns the peers that are currently announced on the LAN. */
  public Set<PeerId> peers() {
    return Set.copyOf(discovered.keySet());
  }

  @Override
  public String name() {
    return "mdns";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Mdns.Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Mdns.Command.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Mdns.Command, Void, Mdns.Timer, Mdns.Event> {
    private final SplittableRandom random =
        new SplittableRandom(context.tools().random().nextLong());
    private final String instanceName = MdnsPacket.randomInstanceName(random);
    private final MulticastSockets sockets;

    ActorAdapter(Incarnation<Mdns.Command, Void> incarnation) {
      super(incarnation);
      discovered.clear();
      sockets = new MulticastSockets(() -> submit(new Mdns.Command.LinkAdded()), this::onPacket);
      onStop(context.self().onChange(() -> submit(new Mdns.Command.AddressesChanged())));
      onStop(() -> announce(0));
      onStop(sockets::close);
    }

    @Override
    public Mdns machine() {
      return new Mdns(context.localPeer(), random, context.tools().clock().nowMs());
    }

    /**
     * Returns a placeholder protocol ID. No peer supports it, but with {@link #isForAll} it makes
     * the actor report every connected peer to the state machine.
     */
    @Override
    public List<String> protocols() {
      return List.of(settings.service());
    }

    @Override
    public boolean isForAll() {
      return true;
    }

    /** Blocks the socket's thread until the actor takes the packet, which bounds the mailbox. */
    private void onPacket(Bytes message) {
      try {
        MdnsPacket packet = MdnsPacket.read(message, settings.service());
        if (packet.isQuery() || !packet.announcements().isEmpty()) {
          Semaphore taken = new Semaphore(0);
          execute(
              () -> {
                taken.release();
                command(new Mdns.Command.PacketReceived(packet));
              });
          var unused = taken.tryAcquire(HANDOFF_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
      } catch (MalformedException e) {
        context.tools().counters().count("malformed");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    @Override
    public void emitted(Mdns.Event event) {
      switch (event) {
        case Mdns.Event.SendQuery(int id) ->
            sockets.send(link -> Optional.of(MdnsPacket.query(id, settings.service())));
        case Mdns.Event.SendResponse() -> announce(Mdns.TTL_SECONDS);
        case Mdns.Event.PeerUpdated(PeerId peer, var addresses) when addresses.isEmpty() ->
            discovered.remove(peer);
        case Mdns.Event.PeerUpdated(PeerId peer, var addresses) -> {
          discovered.put(peer, addresses);
          // Like the addresses from identify, these are reported by the peer itself, so a newer
          // signed record replaces them.
          context
              .peerstore()
              .update((store, nowMs) -> store.add(peer, addresses, Provenance.IDENTIFY, nowMs));
        }
      }
    }

    /**
     * Announces on each network interface only the addresses of that interface. Other addresses
     * would be unreachable from its network, or should not be disclosed there.
     */
    private void announce(int ttlSeconds) {
      List<Multiaddr> listening = context.self().listenAddresses();
      sockets.send(
          link -> {
            var onLink =
                listening.stream()
                    .filter(address -> address.ip().filter(link::contains).isPresent())
                    .toList();
            return MdnsPacket.response(
                settings.service(), instanceName, context.localPeer(), onLink, ttlSeconds);
          });
    }
  }
}
