/**
 * The WebRTC Direct listener (libp2p specs: webrtc-direct), on one UDP port.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.webrtc;
