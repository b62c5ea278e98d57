/**
 * Ways in which the messages of a protocol travel over substreams, each bounded in count, bytes and
 * time.
 *
 * <p><b>Partly API:</b> {@code FrameReader.Credit}, {@code LinkCarrier}, {@code LinkCodec}, {@code
 * LinkConfig}, {@code PeerQuota}, {@code Requests}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.carrier;
