/**
 * Tests of a running peer against one that violates the protocols. The attacker has its own Noise,
 * Yamux and multistream-select, built on blocking sockets and the JDK's ciphers, so that both ends
 * cannot share a misreading of a specification.
 */
@NullMarked
package io.kaiku.streams.hostile;

import org.jspecify.annotations.NullMarked;
