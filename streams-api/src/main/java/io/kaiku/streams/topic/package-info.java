/**
 * Gossipsub topics with raw payloads, and their rules, validators and subscription buffers.
 *
 * <p><b>Partly API:</b> {@code Buffer}, {@code ConsumerHandle}, {@code Handed}, {@code
 * MessageIdentity}, {@code Overflow}, {@code Parts}, {@code Received}, {@code Router}, {@code
 * Subscription}, {@code Topic}, {@code TopicMessage}, {@code TopicPeers}, {@code TopicRules},
 * {@code Validator}, {@code Verdict}. All other types are internal.
 */
@NullMarked
package io.kaiku.streams.topic;

import org.jspecify.annotations.NullMarked;
