package io.kaiku.netty.socket;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.engine.IoEngine;
import io.netty.channel.EventLoopGroup;
import java.util.function.Supplier;

/**
 * The local peer of a transport, and the resources that it shares with the other transports.
 *
 * @param identity the key pair with which the peer authenticates
 * @param network the peer's network name, or empty if it has none
 * @param engine the I/O engine of {@code loops}
 * @param loops the event loops for sockets
 * @param config the transport settings
 * @param resolver resolves the DNS names of listen addresses
 * @param newContext creates the state that the peer's connections share on one event loop
 */
public record TransportEnvironment(
    Identity identity,
    String network,
    IoEngine engine,
    EventLoopGroup loops,
    NettyConfig config,
    NameResolver resolver,
    Supplier<SharedConnectionState> newContext) {}
