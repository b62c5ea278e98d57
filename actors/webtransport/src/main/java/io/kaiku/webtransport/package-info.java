/**
 * The WebTransport listener (libp2p specs: webtransport; draft-ietf-webtrans-http3-02). A QUIC
 * connection carries one HTTP/3 session, Noise on its first stream authenticates the peers, and its
 * other streams are substreams.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.webtransport;
