package io.kaiku.netty.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.netty.util.internal.NativeLibraryLoader;
import java.nio.file.FileSystemException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The exceptions built here have the shape that Netty gives them on such file systems. */
class NativeLibraryTest {
  private static final String NOEXEC = "/tmp/libq.so: failed to map segment from shared object";

  @Test
  void missingLibraryNamesTheArtifact() {
    assertThat(NativeLibrary.QUIC.unavailable(notFound()))
        .hasMessageContaining("not on the class path; add io.");
    assertThat(NativeLibrary.QUIC.dependency("Linux", "amd64"))
        .contains("io.netty:netty-codec-native-quic", "Linux on amd64");
    assertThat(NativeLibrary.QUIC.dependency("Mac OS X", "aarch64")).contains("desktop-natives");
    assertThat(NativeLibrary.TLS.dependency("Windows 11", "amd64")).contains("desktop-natives");
  }

  @Test
  void noexecDirectoryIsFoundAmongOtherAttempts() {
    Throwable attempts = new IllegalArgumentException("Failed to load any of the given libraries");
    attempts.addSuppressed(notFound());
    attempts.addSuppressed(new UnsatisfiedLinkError(NOEXEC));

    assertThat(NativeLibrary.TLS.unavailable(attempts))
        .hasMessageContainingAll(NOEXEC, "noexec", "-Dio.netty.native.workdir")
        .hasMessageNotContaining("class path");
  }

  @Test
  void readOnlyDirectoryIsNamed() {
    Throwable failure =
        new UnsatisfiedLinkError("could not load a native library: q")
            .initCause(new FileSystemException("/tmp/libq.so", null, "Read-only file system"));

    assertThat(NativeLibrary.QUIC.unavailable(failure))
        .hasMessageContainingAll(
            "/tmp/libq.so: Read-only file system", "-Dio.netty.native.workdir");
  }

  @Test
  void unknownCauseGetsNoRemedy() {
    assertThat(NativeLibrary.QUIC.unavailable(new UnsatisfiedLinkError("GLIBC_2.99 not found")))
        .hasMessage(
            "QUIC is not available: its native library cannot be loaded (GLIBC_2.99 not found)");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "libnetty_quiche42_linux_x86_64.so",
        "libnetty_quiche42_linux_aarch_64.so",
        "libnetty_tcnative_linux_x86_64.so",
        "libnetty_tcnative_linux_aarch_64.so",
        "libnetty_resolver_dns_native_macos_x86_64.jnilib",
        "libnetty_resolver_dns_native_macos_aarch_64.jnilib"
      })
  void isADependencyOnEveryPlatform(String file) {
    assertThat(getClass().getResource("/META-INF/native/" + file)).isNotNull();
  }

  private static Throwable notFound() {
    return catchThrowable(
        () -> NativeLibraryLoader.load("kaiku_absent", NativeLibraryTest.class.getClassLoader()));
  }
}
