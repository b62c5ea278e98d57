package io.kaiku.testkit;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.security.SecureRandom;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A named bus of a test network across its restarts, and its connections to the others. */
final class Member {
  final String name;
  final Identity identity = Identity.generate(KeyType.ED25519, new SecureRandom());
  Consumer<EventBusBuilder> options = builder -> {};
  @Nullable EventBus bus;

  /** Members on the same side of all partitions can reach each other. */
  int side;

  Member(String name) {
    this.name = name;
  }

  Peer peer() {
    return Objects.requireNonNull(bus).peer();
  }

  PeerHandle handle() {
    return peer().runtime().services().environment().peer();
  }

  /** Connects it to another member on its side, or else disconnects them. */
  void link(Member other) {
    setReachable(other, side == other.side);
  }

  /** Returns when both members have noticed the change. */
  void setReachable(Member other, boolean reachable) {
    if (equals(other)) {
      return;
    }
    gate(other, reachable);
    other.gate(this, reachable);
    if (reachable) {
      // Each side returns when it knows the other's protocols.
      Waits.await(
          peer().connect(other.peer().addresses().getFirst()),
          "connecting " + name + " to " + other.name);
      Waits.await(
          other.peer().connect(identity.peerId()), "connecting " + other.name + " to " + name);
    } else {
      peer().disconnect(other.identity.peerId());
      other.peer().disconnect(identity.peerId());
      awaitDisconnected(other);
      other.awaitDisconnected(this);
    }
  }

  void gate(Member other, boolean reachable) {
    PeerId id = other.identity.peerId();
    handle().swarm().gate(reachable ? gater -> gater.undeny(id) : gater -> gater.deny(id));
  }

  @SuppressWarnings("try") // The listener only has to be registered.
  void awaitDisconnected(Member other) {
    Swarm swarm = handle().swarm();
    PeerId id = other.identity.peerId();
    var gone = new CompletableFuture<Void>();
    try (var unused =
        peer()
            .onPeers(
                change -> {
                  if (swarm.peer(id).isEmpty()) {
                    gone.complete(null);
                  }
                })) {
      if (swarm.peer(id).isPresent()) {
        Waits.await(gone, "disconnecting " + name + " from " + other.name);
      }
    }
  }
}
