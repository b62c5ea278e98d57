package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.HashMap;
import java.util.Map;

/**
 * The protocols that can appear in a {@link Multiaddr} (multiformats: multiaddr, protocols.csv).
 * The code of {@link #PLAINTEXT_V2} is the one that libp2p implementations use.
 */
@SuppressWarnings("ImmutableEnumChecker") // the codecs are immutable
public enum Protocol {
  IP4(4, "ip4", 4, ValueCodec.IP4),
  TCP(6, "tcp", 2, ValueCodec.PORT),
  DCCP(33, "dccp", 2, ValueCodec.PORT),
  IP6(41, "ip6", 16, ValueCodec.IP6),
  IP6ZONE(42, "ip6zone", Protocol.VARIABLE, ValueCodec.ZONE),
  IPCIDR(43, "ipcidr", 1, ValueCodec.PREFIX_LENGTH),
  DNS(53, "dns", Protocol.VARIABLE, ValueCodec.DNS),
  DNS4(54, "dns4", Protocol.VARIABLE, ValueCodec.DNS),
  DNS6(55, "dns6", Protocol.VARIABLE, ValueCodec.DNS),
  DNSADDR(56, "dnsaddr", Protocol.VARIABLE, ValueCodec.DNS),
  SCTP(132, "sctp", 2, ValueCodec.PORT),
  UDP(273, "udp", 2, ValueCodec.PORT),
  P2P_WEBRTC_STAR(275, "p2p-webrtc-star"),
  P2P_WEBRTC_DIRECT(276, "p2p-webrtc-direct"),
  P2P_STARDUST(277, "p2p-stardust"),
  WEBRTC_DIRECT(280, "webrtc-direct"),
  WEBRTC(281, "webrtc"),
  P2P_CIRCUIT(290, "p2p-circuit"),
  UDT(301, "udt"),
  UTP(302, "utp"),
  UNIX(400, "unix", Protocol.VARIABLE, ValueCodec.UNIX_PATH),
  /** A peer ID. The legacy name {@code ipfs} is also accepted when parsing. */
  P2P(421, "p2p", Protocol.VARIABLE, ValueCodec.PEER_ID),
  HTTPS(443, "https"),
  ONION(444, "onion", 12, ValueCodec.ONION),
  ONION3(445, "onion3", 37, ValueCodec.ONION3),
  GARLIC64(446, "garlic64", Protocol.VARIABLE, ValueCodec.GARLIC64),
  GARLIC32(447, "garlic32", Protocol.VARIABLE, ValueCodec.GARLIC32),
  TLS(448, "tls"),
  SNI(449, "sni", Protocol.VARIABLE, ValueCodec.DNS),
  NOISE(454, "noise"),
  /** QUIC draft 29. See {@link #QUIC_V1} for RFC 9000. */
  QUIC(460, "quic"),
  QUIC_V1(461, "quic-v1"),
  WEBTRANSPORT(465, "webtransport"),
  CERTHASH(466, "certhash", Protocol.VARIABLE, ValueCodec.CERT_HASH),
  WS(477, "ws"),
  WSS(478, "wss"),
  P2P_WEBSOCKET_STAR(479, "p2p-websocket-star"),
  HTTP(480, "http"),
  HTTP_PATH(481, "http-path", Protocol.VARIABLE, ValueCodec.HTTP_PATH),
  MEMORY(777, "memory", 8, ValueCodec.MEMORY),

  /**
   * A serial device or a pair of streams, by its local name. The code is from the range for private
   * use, and such an address is never advertised.
   */
  LINK(0x30_4b4c, "link", Protocol.VARIABLE, ValueCodec.HTTP_PATH),
  PLAINTEXT_V2(7367777, "plaintextv2");

  /** The size of a protocol whose values have a varint length prefix. */
  static final int VARIABLE = -1;

  private static final Map<Integer, Protocol> BY_CODE = new HashMap<>();
  private static final Map<String, Protocol> BY_TEXT = new HashMap<>();

  static {
    for (Protocol protocol : values()) {
      BY_CODE.put(protocol.code, protocol);
      BY_TEXT.put(protocol.text, protocol);
    }
    BY_TEXT.put("ipfs", P2P);
  }

  private final int code;
  private final String text;
  private final int size;
  private final ValueCodec codec;

  Protocol(int code, String text) {
    this(code, text, 0, ValueCodec.NO_VALUE);
  }

  Protocol(int code, String text, int size, ValueCodec codec) {
    this.code = code;
    this.text = text;
    this.size = size;
    this.codec = codec;
  }

  /** Returns the protocol's code in the multicodec table. */
  public int code() {
    return code;
  }

  /** Returns the protocol's name in the text form, such as {@code ip4}. */
  public String text() {
    return text;
  }

  /**
   * Returns whether the protocol takes a value, as {@code /tcp/4001} does and {@code /ws} does not.
   */
  public boolean hasValue() {
    return size != 0;
  }

  /** Returns the fixed size of the value in bytes, or {@link #VARIABLE}. */
  int size() {
    return size;
  }

  /** Returns whether the value extends to the end of the text form, including any slashes. */
  boolean isPath() {
    return this == UNIX;
  }

  ValueCodec codec() {
    return codec;
  }

  static Protocol ofCode(long code) throws MalformedException {
    Protocol found = code <= Integer.MAX_VALUE ? BY_CODE.get((int) code) : null;
    if (found == null) {
      throw new MalformedException("multiaddr contains unknown protocol " + code);
    }
    return found;
  }

  static Protocol ofText(String text) throws MalformedException {
    Protocol found = BY_TEXT.get(text);
    if (found == null) {
      throw new MalformedException(
          "multiaddr contains unknown protocol " + AddressText.quoted(text));
    }
    return found;
  }
}
