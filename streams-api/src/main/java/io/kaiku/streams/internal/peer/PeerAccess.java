package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.net.Substream;
import io.kaiku.node.resume.PeerResumption;
import io.kaiku.services.Services;
import io.kaiku.streams.internal.AssumedNames;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Gives other packages of this module what {@code Peer} does not make public. */
public final class PeerAccess {
  private static volatile @Nullable Function<Object, PeerRuntime> runtimes;
  private static volatile @Nullable Function<Object, AssumedNames> names;
  private static volatile @Nullable Function<Substream, Object> substreams;

  private PeerAccess() {}

  /** Sets the accessors. {@code Peer} calls this when it is loaded. */
  public static void install(
      Function<Object, PeerRuntime> accessor,
      Function<Object, AssumedNames> namesAccessor,
      Function<Substream, Object> wrapper) {
    runtimes = accessor;
    names = namesAccessor;
    substreams = wrapper;
  }

  /** Returns a substream as a {@code PeerSubstream}, which this package cannot name. */
  public static <T> T wrap(Substream substream, Class<T> peerSubstream) {
    return peerSubstream.cast(Objects.requireNonNull(substreams).apply(substream));
  }

  /** Returns the running parts of a {@code Peer}. */
  public static PeerRuntime runtimeOf(Object peer) {
    return Objects.requireNonNull(runtimes).apply(peer);
  }

  /** Returns the assumed names of a {@code Peer}. */
  public static AssumedNames assumedNamesOf(Object peer) {
    return Objects.requireNonNull(names).apply(peer);
  }

  /** Returns the services of a {@code Peer}. */
  public static Services servicesOf(Object peer) {
    return Objects.requireNonNull(runtimes).apply(peer).services();
  }

  /** Returns the durable topics of a {@code Peer}. */
  public static DurableRuntime durableOf(Object peer) {
    return Objects.requireNonNull(runtimes).apply(peer).durable();
  }

  /** Returns the resumable substreams of a {@code Peer}. */
  public static PeerResumption resumptionOf(Object peer) {
    return Objects.requireNonNull(runtimes).apply(peer).resumption();
  }

  /** Returns whether a peer publishes through an uplink. */
  public static boolean isDevice(Object peer) {
    return Objects.requireNonNull(runtimes).apply(peer).protocols().uplink().isDevice();
  }
}
