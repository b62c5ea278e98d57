/**
 * The replicated log of a keeper group: Apache Ratis over libp2p substreams.
 *
 * <p>{@code RatisLog} runs one {@code LogServer} at a time. Every failure ends that server, and
 * {@code LogRecovery} then decides from the files alone whether the member keeps its copy of the
 * log or rejoins with an empty one.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.keepergroup;

import org.jspecify.annotations.NullMarked;
