/** The gossipsub router alone, without sockets and actors. */
@NullMarked
package io.kaiku.lab.bench.router;

import org.jspecify.annotations.NullMarked;
