/**
 * The interfaces between transports and the layers above them. Connections and substreams are
 * expressed with {@link io.kaiku.kernel.bytes.Bytes}, {@link java.util.concurrent.Flow} and {@link
 * java.util.concurrent.CompletionStage}.
 *
 * <p><b>Threading.</b> Every method may be called from any thread, and none blocks. Callbacks and
 * stages run on the connection's event loop and must not block, because that would stall all
 * connections on that loop. If a callback throws, only its substream or connection is closed, with
 * an error code.
 *
 * <p><b>Flow control.</b> A received chunk is credited to the remote peer's window only when it has
 * been delivered on demand. The unread bytes of a substream are bounded by its window, and
 * unaccepted inbound substreams by the muxer's backlog.
 *
 * <p><b>Errors.</b> Stages fail with {@link io.kaiku.kernel.net.TransportException}, and
 * subscribers receive {@link io.kaiku.kernel.net.SubstreamResetException} in {@code onError}. Both
 * carry the libp2p error code.
 *
 * <p><b>Partly API:</b> {@code ByteLink}, {@code Circuits}, {@code Connection}, {@code Datagrams},
 * {@code Dial}, {@code End}, {@code Inbound}, {@code Listener}, {@code NameResolver}, {@code
 * PendingDial}, {@code Role}, {@code StunPorts}, {@code Substream}, {@code SubstreamHandler},
 * {@code SubstreamResetException}, {@code Transport}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.kernel.net;
