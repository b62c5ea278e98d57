package io.kaiku.streams.internal.access;

import io.kaiku.kernel.net.Substream;
import io.kaiku.resume.PeerResumption;
import io.kaiku.services.Services;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.internal.AssumedNames;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.trust.TrustModule;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.Optional;

/**
 * Gives the bus, calls and Kaiku's optional modules what {@link Peer} does not make public. It uses
 * method handles, so that {@code Peer} needs neither a public accessor nor a dependency on this
 * package.
 */
public final class PeerAccess {
  private static final VarHandle RUNTIME;
  private static final VarHandle ASSUMED_NAMES;
  private static final MethodHandle NEW_SUBSTREAM;

  static {
    try {
      var lookup = MethodHandles.privateLookupIn(Peer.class, MethodHandles.lookup());
      RUNTIME = lookup.findVarHandle(Peer.class, "runtime", PeerRuntime.class);
      ASSUMED_NAMES = lookup.findVarHandle(Peer.class, "assumedNames", AssumedNames.class);
      NEW_SUBSTREAM =
          lookup.findConstructor(
              PeerSubstream.class, MethodType.methodType(void.class, Substream.class));
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("Peer or PeerSubstream lacks a member that PeerAccess needs", e);
    }
  }

  private PeerAccess() {}

  /** Returns the public view of a substream. */
  public static PeerSubstream wrap(Substream substream) {
    try {
      return (PeerSubstream) NEW_SUBSTREAM.invokeExact(substream);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new UndeclaredThrowableException(e);
    }
  }

  /** Returns the running parts of a peer. */
  public static PeerRuntime runtimeOf(Peer peer) {
    return (PeerRuntime) RUNTIME.get(peer);
  }

  /** Returns the assumed names of a peer. */
  public static AssumedNames assumedNamesOf(Peer peer) {
    return (AssumedNames) ASSUMED_NAMES.get(peer);
  }

  /** Returns the services of a peer. */
  public static Services servicesOf(Peer peer) {
    return runtimeOf(peer).services();
  }

  /** Returns the durable topics of a peer. */
  public static DurableRuntime durableOf(Peer peer) {
    return runtimeOf(peer).durable();
  }

  /** Returns the observer and the operation metrics of a peer. */
  public static Observations observationsOf(Peer peer) {
    return runtimeOf(peer).observations();
  }

  /** Returns the resumable substreams of a peer. */
  public static PeerResumption resumptionOf(Peer peer) {
    return runtimeOf(peer).resumption();
  }

  /** Returns the certificate and the policy of a peer, if it is a service. */
  public static Optional<TrustModule> trustOf(Peer peer) {
    return runtimeOf(peer).protocols().trust();
  }

  /** Returns whether a peer publishes through an uplink. */
  public static boolean isDevice(Peer peer) {
    return runtimeOf(peer).protocols().uplink().isDevice();
  }
}
