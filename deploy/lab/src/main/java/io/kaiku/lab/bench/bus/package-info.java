/**
 * The processes of {@code kaiku bench bus}: publishers and subscribers for Kaiku, NATS and Pekko,
 * and the NATS server.
 */
@NullMarked
package io.kaiku.lab.bench.bus;

import org.jspecify.annotations.NullMarked;
