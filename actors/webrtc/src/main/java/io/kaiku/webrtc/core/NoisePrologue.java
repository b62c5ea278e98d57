package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;

/** Binds Noise to the DTLS connection (libp2p specs: webrtc-direct, "Connection Security"). */
public final class NoisePrologue {
  private static final Bytes PROLOGUE = Bytes.utf8("libp2p-webrtc-noise:");
  private static final Bytes SHA256_MULTIHASH = Bytes.fromHex("1220");

  private NoisePrologue() {}

  /** Returns the prologue for the SHA-256 fingerprints of both DTLS certificates. */
  public static Bytes of(Bytes dialer, Bytes listener) {
    return Bytes.join(PROLOGUE, SHA256_MULTIHASH, dialer, SHA256_MULTIHASH, listener);
  }
}
