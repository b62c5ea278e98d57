package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MetaTest {

  private static void assertRejected(Runnable action, String cause) {
    assertThatThrownBy(action::run)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause);
  }

  @Test
  void passedOnHeadersLackThoseThatWouldMakeTheEventARepeat() {
    Map<String, String> received =
        Map.of(
            "Kaiku-Event-Id", "cause",
            "kaiku-republished", "true",
            "kaiku-via", "erp:orders:orders",
            "kaiku-gateway", "1",
            "tenant", "acme");

    assertThat(Meta.none().eventId("own").headers(received).headers())
        .isEqualTo(Map.of("kaiku-event-id", "own", "tenant", "acme"));
  }

  @Test
  void everyLimitIsEnforcedWithItsCause() {
    Map<String, String> many =
        IntStream.range(0, 65).boxed().collect(Collectors.toMap(i -> "h" + i, i -> ""));

    assertRejected(() -> Meta.key("ä".repeat(513)), "1026 bytes");
    assertRejected(() -> Meta.none().subject("s".repeat(513)), "more than 512 bytes");
    assertRejected(() -> Meta.none().subject("eu..placed"), "empty token");
    assertRejected(() -> Meta.none().subject("eu placed"), "white space");
    assertRejected(() -> Meta.none().subject("eu.*"), "has a wildcard");
    assertRejected(() -> Meta.none().header("a b", ""), "not a valid header name");
    assertRejected(() -> Meta.none().headers(many), "65 headers");
    assertRejected(() -> Meta.none().header("a", "v".repeat(16 << 10)), "the limit is 16384");
    assertRejected(() -> SubjectPattern.check("a.>.b"), "misplaced wildcard");
    assertRejected(() -> SubjectPattern.check("a*"), "misplaced wildcard");
  }

  @Test
  void aHeaderReplacesOneOfTheSameNameAndItsValueIsNotPrinted() {
    Meta meta = Meta.key("k").header("Token", "old").header("token", "secret");

    assertThat(EventAttributes.decode(meta.encoded()))
        .isEqualTo(new EventAttributes("k", "", Map.of("token", "secret")));
    assertThat(meta.toString()).doesNotContain("secret");
    assertThat(Meta.none().encoded().isEmpty()).isTrue();
  }

  @Test
  void patternsMatchLikeTheEquivalentRegularExpression() {
    var random = new SplittableRandom(1);
    int matches = 0;
    for (int i = 0; i < 5_000; i++) {
      String subject = tokens(random, random.nextInt(4), "a", "b", "ab");
      String pattern =
          tokens(random, random.nextInt(1, 4), "a", "ab", "*")
              + (random.nextInt(3) == 0 ? ".>" : "");
      boolean expected =
          subject.matches(pattern.replace(".", "\\.").replace("*", "[^.]+").replace(">", ".+"));

      assertThat(SubjectPattern.filterOf(List.of(pattern)).test(subject))
          .as("%s on %s", pattern, subject)
          .isEqualTo(expected);
      matches += expected ? 1 : 0;
    }
    assertThat(matches).isGreaterThan(100);
  }

  private static String tokens(SplittableRandom random, int count, String... choices) {
    return random
        .ints(count, 0, choices.length)
        .mapToObj(i -> choices[i])
        .collect(Collectors.joining("."));
  }
}
