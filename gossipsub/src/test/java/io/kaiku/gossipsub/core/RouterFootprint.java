package io.kaiku.gossipsub.core;

/**
 * The sizes of a router's data structures.
 *
 * @param peers connected peers
 * @param topics topics in local use
 * @param remoteTopicsBytes the memory for topics that only remote peers use
 * @param seen ids in the seen caches
 * @param pending messages that await validation
 * @param cached messages in the message cache
 * @param promises tracked IWANTs and deferred IHAVE ids
 * @param backoffs back-offs, one per peer and topic
 */
record RouterFootprint(
    int peers,
    int topics,
    long remoteTopicsBytes,
    int seen,
    int pending,
    long pendingBytes,
    int cached,
    long cachedBytes,
    int promises,
    int backoffs) {
  static RouterFootprint of(Gossipsub router) {
    RouterContext context = router.context;
    return new RouterFootprint(
        context.peers.all().size(),
        context.topics.all().size(),
        context.remoteTopics.bytes(),
        context.topics.all().stream().mapToInt(topic -> topic.seen.size()).sum(),
        context.validationQueue.size(),
        context.validationQueue.bytes(),
        context.cache.size(),
        context.cache.bytes(),
        router.iwants.size(),
        router.mesh.backoffs.size());
  }
}
