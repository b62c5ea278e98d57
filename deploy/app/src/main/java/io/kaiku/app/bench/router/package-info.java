/** The gossipsub router alone, without sockets and actors. */
@NullMarked
package io.kaiku.app.bench.router;

import org.jspecify.annotations.NullMarked;
