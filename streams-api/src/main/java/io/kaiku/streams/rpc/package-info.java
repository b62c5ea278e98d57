/**
 * Calls between services: request/reply on a named subject, and RPC from a Java interface. Start at
 * {@link io.kaiku.streams.rpc.RpcSystem}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.rpc;

import org.jspecify.annotations.NullMarked;
