/** The hostile peer, its raw protocol implementations, and the probes that observe the victim. */
@NullMarked
package io.kaiku.streams.hostile.harness;

import org.jspecify.annotations.NullMarked;
