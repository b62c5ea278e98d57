package io.kaiku.netty.connection;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class QuicInternalsTest {
  @Test
  void theBuildUsesTheTestedVersion() {
    assertThat(QuicInternals.codecVersion())
        .as(
            "after an upgrade of Netty, compare findReceive with QuicheQuicChannel.connectionRecv,"
                + " check that SharedQuicConfig knows every use of QuicheConfig,"
                + " update TESTED_VERSION and COMPARED_VERSIONS, and run the QUIC tests")
        .isEqualTo(QuicInternals.TESTED_VERSION);
  }

  @Test
  void everyMemberIsFound() {
    ByteBuf packet = Unpooled.directBuffer(1);
    try {
      assertThat(QuicInternals.warning()).isEmpty();
      assertThat(SharedQuicConfig.findAccess(QuicInternals.codecVersion())).isNotNull();
      assertThat(QuicInternals.canReceiveDirectly(packet)).isTrue();
    } finally {
      packet.release();
    }
  }

  @Test
  void theOldestVersionWithoutAWarningHasTheFastPaths() {
    assertThat(QuicInternals.findReceive("4.2.18.Final")).isNotNull();
    assertThat(SharedQuicConfig.findAccess("4.2.18.Final")).isNotNull();
  }

  @Test
  void rawPointersAreNotPassedToOtherVersions() {
    assertThat(QuicInternals.findReceive("4.2.99.Final")).isNull();
    assertThat(QuicInternals.findReceive("unknown")).isNull();
    assertThat(SharedQuicConfig.findAccess("4.2.99.Final")).isNull();
  }

  /** Loads a copy of the class that looks for a method which Netty does not have. */
  @Test
  void missingMemberIsReportedWithItsEffect() throws IOException, ReflectiveOperationException {
    String original = new String(classFile("QuicInternals"), ISO_8859_1);
    byte[] altered = original.replace("streamCapacity", "streamCapaXXXX").getBytes(ISO_8859_1);
    Class<?> copy = new CopyLoader(altered).loadClass(QuicInternals.class.getName());

    assertThat(((Optional<?>) copy.getMethod("warning").invoke(null)).orElseThrow().toString())
        .contains("STOP_SENDING", "use Netty " + QuicInternals.TESTED_VERSION)
        .doesNotContain("datagrams");
  }

  /** Defines its own QuicInternals, with the nested interface that has to share its package. */
  private static final class CopyLoader extends ClassLoader {
    CopyLoader(byte[] altered) throws IOException {
      super(QuicInternals.class.getClassLoader());
      byte[] finder = classFile("QuicInternals$Finder");
      defineClass(null, finder, 0, finder.length);
      defineClass(null, altered, 0, altered.length);
    }
  }

  private static byte[] classFile(String name) throws IOException {
    try (InputStream in = QuicInternals.class.getResourceAsStream(name + ".class")) {
      return in.readAllBytes();
    }
  }
}
