/** A benchmark of the gossipsub router alone, without sockets or actors. */
@NullMarked
package io.kaiku.lab.bench.router;

import org.jspecify.annotations.NullMarked;
