package io.kaiku.gossipsub.core;

/**
 * The score of a peer and its terms, each with its weight (gossipsub v1.1, "The Score Function").
 *
 * @param total their sum, but for the cap on what topics add; at most zero for a slow peer
 * @param timeInMesh P1
 * @param firstDeliveries P2
 * @param meshDeliveries P3 and P3b
 * @param invalidMessages P4
 * @param application P5
 * @param colocation P6
 * @param behaviour P7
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
