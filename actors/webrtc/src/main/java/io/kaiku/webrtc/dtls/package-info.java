/**
 * DTLS 1.2 for WebRTC, on BouncyCastle.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.webrtc.dtls;
