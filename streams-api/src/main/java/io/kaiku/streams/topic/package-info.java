/**
 * Topics as peers see them: raw bytes, PeerIds, rules and validators.
 *
 * <p><b>Partly API:</b> {@code Buffer}, {@code Handed}, {@code MessageIdentity}, {@code Overflow},
 * {@code Parts}, {@code Received}, {@code Router}, {@code Subscription}, {@code Topic}, {@code
 * TopicMessage}, {@code TopicPeers}, {@code TopicRules}, {@code Validator}, {@code Verdict}. All
 * other types are internal.
 */
@NullMarked
package io.kaiku.streams.topic;

import org.jspecify.annotations.NullMarked;
