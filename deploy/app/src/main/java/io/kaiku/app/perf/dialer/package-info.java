/** Minimal peers, built below the public API, that serve as the remote ends of many connections. */
@NullMarked
package io.kaiku.app.perf.dialer;

import org.jspecify.annotations.NullMarked;
