package io.kaiku.discovery.mdns.actor;

import io.kaiku.discovery.mdns.core.Mdns;
import io.kaiku.discovery.mdns.core.MdnsPacket;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.swarm.peers.Provenance;
import java.net.InetAddress;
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
 * Finds the peers of the local network for a peer, and lets them find it (docs/finding-peers.md).
 * Its actor is told nothing: it looks after itself. One instance serves one peer.
 */
public final class MdnsModule implements ProtocolModule<Mdns.Command> {
  private static final String ALPHABET = "abcdefghijklmnopqrstuvwxyz0123456789";
  private static final int NAME_LENGTH = 32;
  private static final long PATIENCE_S = 5;

  private final MdnsSettings settings;
  private final Map<PeerId, List<Multiaddr>> found = new ConcurrentHashMap<>();

  /** A module with these settings, which must be on. */
  public MdnsModule(MdnsSettings settings) {
    this.settings = settings;
  }

  /**
   * Where a peer is, as somebody on the LAN says now: nothing proves it but a connection.
   * Thread-safe.
   *
   * @return without the peer at the end; empty if nobody says anything
   */
  public List<Multiaddr> addresses(PeerId peer) {
    return found.getOrDefault(peer, List.of());
  }

  /** Who is on the LAN, as somebody there says now. Thread-safe. */
  public Set<PeerId> peers() {
    return Set.copyOf(found.keySet());
  }

  @Override
  public String name() {
    return "mdns";
  }

  /** None: it speaks by multicast. */
  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Mdns.Command> behavior(ProtocolContext context) {
    return MachineActor.<Mdns.Command, Mdns.Command, Void, Mdns.Timer, Mdns.Event>create(
        Mdns.Command.class, context, (actor, driver) -> new Shell(context, driver));
  }

  private final class Shell
      implements MachineShell<Mdns.Command, Mdns.Command, Void, Mdns.Timer, Mdns.Event> {
    private final ProtocolContext context;
    private final MachineActor.Driver<Mdns.Command> driver;
    private final SplittableRandom random;
    private final String name;

    @SuppressWarnings("NullAway.Init") // started comes first
    private MulticastSockets lan;

    @SuppressWarnings("NullAway.Init") // started comes first
    private Registration changes;

    Shell(ProtocolContext context, MachineActor.Driver<Mdns.Command> driver) {
      this.context = context;
      this.driver = driver;
      this.random = new SplittableRandom(context.tools().random().nextLong());
      StringBuilder label = new StringBuilder();
      while (label.length() < NAME_LENGTH) {
        label.append(ALPHABET.charAt(random.nextInt(ALPHABET.length())));
      }
      this.name = label.toString();
    }

    @Override
    public Mdns machine() {
      return new Mdns(context.localPeer(), random, context.tools().clock().nowMs());
    }

    @Override
    public Carrier<Void> carrier() {
      return new Carrier<>() {};
    }

    /** Not spoken on any connection: the machine hears of all peers. */
    @Override
    public List<String> protocols() {
      return List.of(settings.service());
    }

    @Override
    public boolean isForAll() {
      return true;
    }

    @Override
    public void started(Carrier.Host<Void> host) {
      found.clear();
      lan =
          new MulticastSockets(
              () -> host.step(() -> driver.command(new Mdns.Command.Joined())),
              message -> heard(message, host));
      changes =
          context.self().onChange(() -> host.step(() -> driver.command(new Mdns.Command.Moved())));
    }

    /** On the thread of a socket, which reads on when the machine has handled it. */
    private void heard(Bytes message, Carrier.Host<Void> host) {
      try {
        MdnsPacket packet = MdnsPacket.read(message, settings.service());
        if (packet.asks() || !packet.sightings().isEmpty()) {
          Semaphore handled = new Semaphore(0);
          host.step(
              () -> {
                handled.release();
                driver.command(new Mdns.Command.Heard(packet));
              });
          var unused =
              handled.tryAcquire(PATIENCE_S, TimeUnit.SECONDS); // it may have been restarted
        }
      } catch (MalformedException e) {
        context.tools().counters().count("malformed");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    @Override
    public void asked(Mdns.Command command) {
      driver.command(command);
    }

    @Override
    public void emitted(Mdns.Event event) {
      switch (event) {
        case Mdns.Event.Ask(int id) -> {
          Optional<Bytes> question = Optional.of(MdnsPacket.question(id, settings.service()));
          lan.send(own -> question);
        }
        case Mdns.Event.Answer() -> tell(Mdns.TTL_SECONDS);
        case Mdns.Event.Found(PeerId peer, List<Multiaddr> addresses) -> found(peer, addresses);
      }
    }

    /** On each link the addresses that we have there: others lead nowhere, or tell too much. */
    private void tell(int ttlSeconds) {
      List<Multiaddr> ours = context.self().listenAddresses();
      PeerId self = context.localPeer();
      lan.send(
          own ->
              MdnsPacket.answer(
                  settings.service(),
                  name,
                  self,
                  ours.stream().filter(address -> isAt(address, own)).toList(),
                  ttlSeconds));
    }

    private static boolean isAt(Multiaddr address, Set<InetAddress> own) {
      return address.ip().filter(own::contains).isPresent();
    }

    /** It is dialed as what it says of itself: a newer signed record takes its place. */
    private void found(PeerId peer, List<Multiaddr> addresses) {
      if (addresses.isEmpty()) {
        found.remove(peer);
        return;
      }
      found.put(peer, addresses);
      context
          .peerstore()
          .update((store, nowMs) -> store.add(peer, addresses, Provenance.IDENTIFY, nowMs));
    }

    @Override
    public void stopped() {
      changes.close();
      tell(0);
      lan.close();
    }
  }
}
