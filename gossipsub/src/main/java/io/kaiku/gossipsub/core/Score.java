package io.kaiku.gossipsub.core;

/**
 * The score of a peer and its weighted terms (gossipsub v1.1, "The Score Function"). It is an
 * immutable snapshot from the last heartbeat.
 *
 * @param total the sum of the terms, with the rewards of all topics capped at {@code
 *     kaiku.gossipsub.score.topic-cap}; at most zero for a slow peer
 * @param timeInMesh P1, the reward for time spent in the local meshes
 * @param firstDeliveries P2, the reward for delivering messages first
 * @param meshDeliveries P3 and P3b, the penalty for delivering too few messages in a mesh
 * @param invalidMessages P4, the penalty for forged or rejected messages
 * @param application P5, the score that the application has set
 * @param colocation P6, the penalty for sharing an IP address with many other peers
 * @param behaviour P7, the penalty for GRAFTs during back-off and for unanswered IWANTs
 */
public record Score(
    double total,
    double timeInMesh,
    double firstDeliveries,
    double meshDeliveries,
    double invalidMessages,
    double application,
    double colocation,
    double behaviour) {}
