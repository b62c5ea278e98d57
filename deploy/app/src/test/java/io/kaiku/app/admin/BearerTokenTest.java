package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BearerTokenTest {
  private static final String SECRET = "sesame-sesame-sesame-1234";

  private static BearerToken parse(String text) throws IOException, MalformedException {
    try (var reader = TextReader.of(Bytes.utf8(text.replace("@", SECRET)))) {
      return BearerToken.parse(reader);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'@\n\n@-new', line 3 is ignored",
    "'\"@\"', all of line 1",
    "ADMIN_TOKEN=@, all of line 1",
    "Bearer @, all of line 1",
    "sesame # a short token, all of line 1",
    "@\u00AD@, outside ASCII"
  })
  void aWarningNamesTheLineButNotTheSecret(String text, String warning) throws Exception {
    assertThat(parse(text).warnings())
        .singleElement()
        .asString()
        .contains(warning)
        .doesNotContain("sesame");
  }

  @Test
  void noFileMatchesAShortTokenOrAComment() throws Exception {
    var parts = List.of("@", "#", " ", "\t", "\n", "\r\n", "x", "ü", "\"");
    var random = new Random(1);
    for (int i = 0; i < 2_000; i++) {
      String text =
          random.ints(7, 0, parts.size()).mapToObj(parts::get).collect(Collectors.joining());
      BearerToken token = parse(text);

      assertThat(token.matches(token.line())).as(text).isEqualTo(token.line().contains(SECRET));
      assertThat(List.of("", "x", "# " + SECRET)).as(text).noneMatch(token::matches);
    }
  }
}
