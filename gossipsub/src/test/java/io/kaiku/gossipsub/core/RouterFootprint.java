package io.kaiku.gossipsub.core;

/**
 * How much a router holds.
 *
 * @param peers connected peers
 * @param topics topics that we use
 * @param otherTopicsBytes what is remembered of topics that only they use
 * @param seen ids that are recognised
 * @param pending messages that wait for a verdict
 * @param cached messages that are kept to be asked for
 * @param promises messages that were asked for
 * @param backoffs peers that are not grafted, once for each topic
 */
record RouterFootprint(
    int peers,
    int topics,
    long otherTopicsBytes,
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
