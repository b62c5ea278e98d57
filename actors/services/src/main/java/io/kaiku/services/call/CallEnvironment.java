package io.kaiku.services.call;

import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.metrics.Counters;
import io.kaiku.resume.PeerResumption;
import io.kaiku.services.actor.DirectoryModule;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * What the callers of one peer share.
 *
 * @param endpoints the local services by protocol ID
 * @param bootstrapped completes when the peer has joined its network, or has failed to
 */
public record CallEnvironment(
    PeerHandle peer,
    PeerResumption resumption,
    DirectoryModule directory,
    ReplicaDialer dialer,
    Map<String, ServiceEndpoint> endpoints,
    ByteBudget budget,
    Counters counters,
    Supplier<CompletableFuture<?>> bootstrapped) {}
