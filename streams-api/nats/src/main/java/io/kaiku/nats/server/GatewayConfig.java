package io.kaiku.nats.server;

import io.kaiku.nats.core.TopicNames;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The options of a gateway, apart from its sockets.
 *
 * @param services the patterns of the subjects on which clients answer requests from other peers
 * @param tokens maps a token to its service; null if the gateway accepts no tokens
 * @param isOpen whether a client may connect without credentials
 */
public record GatewayConfig(
    TopicNames names,
    List<String> services,
    @Nullable Function<String, Optional<String>> tokens,
    boolean isOpen) {}
