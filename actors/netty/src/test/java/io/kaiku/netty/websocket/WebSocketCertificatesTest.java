package io.kaiku.netty.websocket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.kaiku.netty.testing.TestCertificate;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WebSocketCertificatesTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({"ISO-8859-1, 'subject=L = Zürich\n'", "UTF-16LE, '\uFEFF'", "UTF-8, '\uFEFF'"})
  void pemFilesAreDecodedLikeAllTextFiles(Charset charset, String before) throws Exception {
    var config = TestCertificate.of("localhost").write(directory);
    for (var file : List.of(config.certificate().orElseThrow(), config.key().orElseThrow())) {
      Files.writeString(file, before + Files.readString(file), charset);
    }

    var certificates = new WebSocketCertificates(config);

    assertThat(certificates.serverContext(problem -> fail(problem)).isServer()).isTrue();
    assertThat(certificates.clientContext(problem -> fail(problem)).isClient()).isTrue();
  }
}
