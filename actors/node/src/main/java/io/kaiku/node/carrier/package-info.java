/**
 * Ready-made {@linkplain io.kaiku.node.protocol.Carrier carriers}, which move the messages of a
 * protocol over substreams and bound them in number, size and time.
 *
 * <p>Use {@link io.kaiku.node.carrier.Requests} for requests and responses, and {@link
 * io.kaiku.node.carrier.LinkCarrier} for a long-lived stream of one-way messages. Both prefix each
 * message with its length as an unsigned varint.
 *
 * <p><b>Partly API:</b> {@code FrameReader.Credit}, {@code LinkCarrier}, {@code LinkCodec}, {@code
 * LinkConfig}, {@code PeerQuota}, {@code Requests}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.carrier;
