package io.kaiku.wire.quic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;

/** The keys of RFC 9001, appendix A.1. */
class ConnectionRefusedPacketVectors {
  @Test
  void derivesTheServerInitialKeys() {
    Bytes salt = Bytes.fromHex("38762cf7f55934b34d179ae6a4c80cadccbb7f0a");
    Bytes id = Bytes.fromHex("8394c8f03e515708");
    byte[] secret =
        ConnectionRefusedPacket.expand(
            ConnectionRefusedPacket.hmac(salt.toArray(), id.toArray()), "server in", 32);
    assertThat(hex(secret, "quic key", 16)).isEqualTo("cf3a5331653c364c88f0f379b6067e37");
    assertThat(hex(secret, "quic iv", 12)).isEqualTo("0ac1493ca1905853b0bba03e");
    assertThat(hex(secret, "quic hp", 16)).isEqualTo("c206b8d9b9f0f37644430b490eeaa314");
  }

  private static String hex(byte[] secret, String label, int size) {
    return Bytes.wrap(ConnectionRefusedPacket.expand(secret, label, size)).hex();
  }
}
