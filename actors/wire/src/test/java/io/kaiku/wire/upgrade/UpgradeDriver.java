package io.kaiku.wire.upgrade;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** Drives one side of an upgrade as a transport would. */
final class UpgradeDriver {
  static final String YAMUX = "/yamux/1.0.0";

  final Identity identity;
  final ConnectionUpgrade upgrade;
  final List<Bytes> unsent = new ArrayList<>();

  /** The received bytes that the upgrade has not consumed. */
  ByteBuf unconsumed = Unpooled.EMPTY_BUFFER;

  ConnectionUpgrade.@Nullable Upgraded upgraded;

  UpgradeDriver(
      Identity identity, Role role, Optional<PeerId> expected, ConnectionUpgrade.Offer config) {
    this.identity = identity;
    upgrade = new ConnectionUpgrade(config, role, expected);
    upgrade.start(unsent);
  }

  static UpgradeDriver of(Role role, long seed) {
    Identity identity = identity(seed);
    return new UpgradeDriver(identity, role, Optional.empty(), config(identity, List.of(YAMUX)));
  }

  static Identity identity(long seed) {
    return Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
  }

  static ConnectionUpgrade.Offer config(Identity identity, List<String> muxers) {
    return new ConnectionUpgrade.Offer(List.of(noise(identity)), muxers);
  }

  static NoiseProtocol noise(Identity identity) {
    long seed = identity.peerId().hashCode();
    return new NoiseProtocol(identity, "", new ChaChaPoly(), new SplittableRandom(seed));
  }

  /** Removes and returns all pending output. */
  Bytes takeUnsent() {
    Bytes all = Bytes.join(unsent.toArray(Bytes[]::new));
    unsent.clear();
    return all;
  }

  void receive(Bytes bytes) throws WireException {
    ByteBuf in = Unpooled.wrappedBuffer(unconsumed, Unpooled.wrappedBuffer(bytes.toArray()));
    if (upgraded == null) {
      upgraded = upgrade.receive(in, unsent);
    }
    unconsumed = in;
  }

  /** Delivers each side's output to the other in chunks, until neither has any left. */
  static void exchange(UpgradeDriver a, UpgradeDriver b, int chunkSize) throws WireException {
    while (!a.unsent.isEmpty() || !b.unsent.isEmpty()) {
      deliver(a.takeUnsent(), b, chunkSize);
      deliver(b.takeUnsent(), a, chunkSize);
    }
  }

  private static void deliver(Bytes bytes, UpgradeDriver to, int chunkSize) throws WireException {
    for (int at = 0; at < bytes.size(); at += chunkSize) {
      to.receive(bytes.slice(at, Math.min(bytes.size(), at + chunkSize)));
    }
  }
}
