/**
 * The worker processes of {@code kaiku bench rpc}, and the clients and servers of each system.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.lab.bench.rpc;

import org.jspecify.annotations.NullMarked;
