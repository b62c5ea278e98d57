/**
 * Limits: how many connections and substreams the system, an IP prefix, a peer, a protocol and a
 * connection may take.
 *
 * <p><b>Partly API:</b> {@code Gater}, {@code Limits.Use}, {@code LimitsConfig}, {@code
 * PrefixLimitsConfig}, {@code PrunerConfig}, {@code RefusedException}, {@code ScopeKind}, {@code
 * ScopeLimit}. All other types are internal.
 */
@NullMarked
package io.kaiku.swarm.limits;

import org.jspecify.annotations.NullMarked;
