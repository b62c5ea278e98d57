package io.kaiku.kernel.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProxyUrlTest {
  @ParameterizedTest
  @CsvSource({
    "socks5://127.0.0.1:9050,          socks5://127.0.0.1:9050",
    "SOCKS5H://LocalHost:1080/,        socks5://127.0.0.1:1080",
    "socks5://[::1]:65535,             socks5://[0:0:0:0:0:0:0:1]:65535",
    "socks5://me:secret@127.0.0.2:1,   socks5://127.0.0.2:1"
  })
  void validUrls(String text, String printed) throws MalformedException {
    assertThat(ProxyUrl.parse(text)).hasToString(printed);
  }

  @Test
  void credentialsAreDecodedAndNeverPrinted() throws MalformedException {
    var credentials =
        ProxyUrl.parse("socks5://a%20b:p@s:s/+%25@127.0.0.1:1080").credentials().orElseThrow();
    assertThat(credentials.user()).isEqualTo(Bytes.utf8("a b"));
    assertThat(credentials.password()).isEqualTo(Bytes.utf8("p@s:s/+%"));
    assertThat(credentials).hasToString("***");
  }

  @ParameterizedTest
  @CsvSource({
    "'',                                   must start with socks5://",
    "me:secret@127.0.0.1:1080,             must start with socks5://",
    "http://me:secret@127.0.0.1:8080,      must start with socks5://",
    "socks4://127.0.0.1:1080,              must start with socks5://",
    "socks5://me:my secret@127.0.0.1:1080, no spaces",
    "socks5://127.0.0.1,                   a port from 1 to 65535",
    "socks5://me:secret,                   a port from 1 to 65535",
    "socks5://127.0.0.1:0,                 a port from 1 to 65535",
    "socks5://127.0.0.1:65536,             a port from 1 to 65535",
    "socks5://127.0.0.1:1080/secret,       a port from 1 to 65535",
    "socks5://secret.invalid:1080,         an IP address or localhost",
    "socks5://:1080,                       an IP address or localhost",
    "socks5://secret@127.0.0.1:1080,       no password",
    "socks5://:secret@127.0.0.1:1080,      1 to 255 bytes",
    "socks5://me:%secret@127.0.0.1:1080,   written as %25"
  })
  void invalidUrlsAreExplainedWithoutBeingQuoted(String text, String problem) {
    assertThatThrownBy(() -> ProxyUrl.parse(text))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(problem)
        .hasMessageNotContaining("secret")
        .hasNoCause();
  }

  @Test
  void sizesAreLimited() {
    assertThatThrownBy(() -> ProxyUrl.parse("socks5://me:" + "x".repeat(256) + "@127.0.0.1:1"))
        .hasMessageContaining("1 to 255 bytes");
    assertThatThrownBy(() -> ProxyUrl.parse("x".repeat(2_049))).hasMessageContaining("longer");
  }

  @ParameterizedTest
  @CsvSource({
    "socks5://me:p@ss@127.0.0.1:1,      socks5://***@127.0.0.1:1",
    "--proxi=sock://me:x@host and more, --proxi=sock://***@host and more",
    "not me:secret@host:1,              not ***@host:1",
    "socks5://127.0.0.1:1,              socks5://127.0.0.1:1",
    "no file @arguments,                no file @arguments"
  })
  void redaction(String text, String redacted) {
    assertThat(ProxyUrl.redact(text)).isEqualTo(redacted);
  }
}
