/**
 * The layers of WebRTC that need no thread or socket: ICE-lite, SCTP and data channels.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.webrtc.core;
