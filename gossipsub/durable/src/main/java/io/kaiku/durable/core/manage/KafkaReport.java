package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The status of a topic on Kafka.
 *
 * @param status describes the cluster like one keeper, with a stream for each partition
 * @param problem why some partitions take no events, as a clause
 * @param denied the subscriptions whose groups this client may not describe; their numbers are 0
 */
public record KafkaReport(
    String kafkaTopic,
    String clusterId,
    TopicSpec spec,
    KeeperStatus status,
    @Nullable String problem,
    Set<String> denied)
    implements TopicReport {}
