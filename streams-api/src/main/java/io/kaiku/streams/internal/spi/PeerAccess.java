package io.kaiku.streams.internal.spi;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.NatTraversal;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.resume.ResumeSettings;
import io.kaiku.services.Services;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.AssumedNames;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.trust.TrustModule;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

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

  /** Returns the running parts of a peer. Only this module may use them. */
  public static PeerRuntime runtimeOf(Peer peer) {
    return (PeerRuntime) RUNTIME.get(peer);
  }

  /** Returns the assumed names of a peer. Only this module may use them. */
  public static AssumedNames assumedNamesOf(Peer peer) {
    return (AssumedNames) ASSUMED_NAMES.get(peer);
  }

  /** Returns the services of a peer. */
  public static Services servicesOf(Peer peer) {
    return runtimeOf(peer).services();
  }

  /** Records the names whose spelling is assumed, and checks some topics against them. */
  public static void assumeNames(
      Peer peer, Map<List<String>, String> variables, Collection<String> topics) {
    variables.forEach(assumedNamesOf(peer)::add);
    topics.forEach(assumedNamesOf(peer)::checkTopic);
  }

  /** Returns the handle to the actors of a peer. */
  public static PeerHandle handleOf(Peer peer) {
    return runtimeOf(peer).handle();
  }

  /** Returns the durable topics of a peer. */
  public static DurableModule durableOf(Peer peer) {
    return runtimeOf(peer).durable().module();
  }

  /** Calls {@link DurableRuntime#keeperProblem}. */
  public static Optional<String> keeperProblemOf(Peer peer) {
    return runtimeOf(peer).durable().keeperProblem();
  }

  /** Returns the protocols with which a peer crosses NATs and firewalls. */
  public static NatTraversal natOf(Peer peer) {
    return runtimeOf(peer).protocols().nat();
  }

  /** Returns what a peer knows about border nodes. */
  public static BorderStatus borderStatusOf(Peer peer) {
    return runtimeOf(peer).protocols().border().status();
  }

  /** Returns the modules that the application has added to a peer. */
  public static List<ProtocolModule<?>> customModulesOf(Peer peer) {
    return runtimeOf(peer).protocols().custom();
  }

  /** Returns the settings of a peer's resumable substreams. */
  public static ResumeSettings resumeSettingsOf(Peer peer) {
    return runtimeOf(peer).resumeSettings();
  }

  /** Returns whether a peer knows the data centre of any peer. */
  public static boolean knowsDataCentres(Peer peer) {
    return runtimeOf(peer).dataCentres().isAnyKnown();
  }

  /** Calls {@link Observations#install}. */
  public static Registration observe(Peer peer, BusObserver observer) {
    return runtimeOf(peer).observations().install(observer);
  }

  /** Calls {@link PeerRuntime#drainHandlers} for a caller that waits for the result. */
  public static CompletableFuture<Void> drainHandlers(Peer peer) {
    return runtimeOf(peer).drainHandlers(true);
  }

  /** Returns whether another peer is a seed of this one, and no peer has accepted it. */
  public static boolean isIsolated(Peer peer) {
    return runtimeOf(peer).seeds().isIsolated();
  }

  /** Returns the certificate and the policy of a peer, if it is a service. */
  public static Optional<TrustModule> trustOf(Peer peer) {
    return runtimeOf(peer).protocols().trust();
  }

  /** Returns whether any host may join the network of a peer. */
  public static boolean isOpen(Peer peer) {
    return runtimeOf(peer).handle().isOpen();
  }

  /** Returns whether a peer publishes through an uplink. */
  public static boolean isDevice(Peer peer) {
    return runtimeOf(peer).protocols().uplink().isDevice();
  }
}
