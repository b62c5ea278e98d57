/**
 * Resource limits and connection gating. Connections and substreams are limited for the whole peer,
 * and per IP prefix, remote peer, protocol and connection.
 *
 * <p><b>Partly API:</b> {@code Gater}, {@code Limits.Use}, {@code LimitsConfig}, {@code
 * PrefixLimitsConfig}, {@code PrunerConfig}, {@code RefusedException}, {@code ScopeKind}, {@code
 * ScopeLimit}. All other types are internal.
 */
@NullMarked
package io.kaiku.swarm.limits;

import org.jspecify.annotations.NullMarked;
