/**
 * Calls between services: request/reply on a named subject, and RPC from a Java interface. Start at
 * {@link io.kaiku.streams.rpc.RpcSystem}.
 *
 * <p><b>Partly API:</b> {@code AddressBook}, {@code CallContext}, {@code CallOptions}, {@code
 * Replies}, {@code Request}, {@code RequestTopic}, {@code Responder}, {@code RpcSystem}, {@code
 * ServiceDefinition}, {@code ServiceRules}. All other types are internal.
 */
@NullMarked
package io.kaiku.streams.rpc;

import org.jspecify.annotations.NullMarked;
