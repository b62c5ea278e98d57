package io.kaiku.webtransport;

import io.kaiku.kernel.error.ErrorCode;
import io.netty.handler.codec.http3.DefaultHttp3SettingsFrame;
import io.netty.handler.codec.http3.Http3Settings;
import io.netty.handler.codec.http3.Http3SettingsFrame;

/** The HTTP/3 settings and error codes of WebTransport. */
final class Http3Profile {
  /** The limit of a header section, and of a frame of a reserved type. */
  static final int MAX_FRAME_BYTES = 8 * 1024;

  /** SETTINGS_ENABLE_WEBTRANSPORT of draft 02, which Chromium requires. */
  private static final long ENABLE_DRAFT_02 = 0x2b603742L;

  /** SETTINGS_WT_MAX_SESSIONS of drafts 13 and 14. With one session, they need no flow control. */
  private static final long MAX_SESSIONS = 0x14e9cd29L;

  /** SETTINGS_WT_ENABLED of draft 15 and later. */
  private static final long ENABLED = 0x2c7cf000L;

  /** The HTTP/3 error code that stands for the application's code 0. */
  private static final long FIRST_APPLICATION_CODE = 0x52e4a40fa8dbL;

  private static final long LAST_APPLICATION_CODE = 0x52e5ac983162L;

  /** HTTP/3 reserves every 31st error code, and the mapping skips these (RFC 9114, 8.1). */
  private static final int RESERVED_INTERVAL = 0x1f;

  private Http3Profile() {}

  /** Returns the local settings. QPACK's dynamic table is off. */
  static Http3SettingsFrame settings() {
    Http3Settings settings =
        new Http3Settings((id, value) -> true)
            .maxFieldSectionSize(MAX_FRAME_BYTES)
            .enableConnectProtocol(true)
            .enableH3Datagram(true);
    settings.put(ENABLE_DRAFT_02, 1L);
    settings.put(MAX_SESSIONS, 1L);
    settings.put(ENABLED, 1L);
    return new DefaultHttp3SettingsFrame(settings);
  }

  /** Maps the error code of a substream into the range that HTTP/3 has for it. */
  static long encodeReset(ErrorCode code) {
    return FIRST_APPLICATION_CODE + code.value() + code.value() / (RESERVED_INTERVAL - 1);
  }

  /** Reverses {@link #encodeReset}. An error code of HTTP/3 itself has no libp2p meaning. */
  static ErrorCode decodeReset(long code) {
    if (code < FIRST_APPLICATION_CODE || code > LAST_APPLICATION_CODE) {
      return ErrorCode.NO_ERROR;
    }
    long shifted = code - FIRST_APPLICATION_CODE;
    return ErrorCode.ofWire(shifted - shifted / RESERVED_INTERVAL);
  }
}
