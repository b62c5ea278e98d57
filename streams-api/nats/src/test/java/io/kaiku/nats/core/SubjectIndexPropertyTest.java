package io.kaiku.nats.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SubjectIndexPropertyTest {
  private static String randomSubject(SplittableRandom random, String tokens) {
    return random
        .ints(1 + random.nextInt(3), 0, tokens.length())
        .mapToObj(at -> tokens.substring(at, at + 1))
        .collect(Collectors.joining("."));
  }

  @Test
  void itFindsWhatMatchesAndForgetsWhatIsRemoved() {
    SeedRunner.each(
        200,
        seed -> {
          var random = new SplittableRandom(seed);
          var index = new SubjectIndex<String>();
          List<String> patterns =
              Stream.generate(() -> randomSubject(random, "ab*>"))
                  .limit(30)
                  .filter(Subjects::isPattern)
                  .distinct()
                  .toList();
          patterns.forEach(pattern -> index.add(pattern, pattern));

          for (int removed = 0; removed < patterns.size(); removed++) {
            String subject = randomSubject(random, "ab");
            assertThat(index.match(subject))
                .containsExactlyInAnyOrderElementsOf(
                    patterns.stream()
                        .skip(removed)
                        .filter(pattern -> subject.matches(regexOf(pattern)))
                        .toList())
                .allMatch(pattern -> Subjects.matches(pattern, subject));
            index.remove(patterns.get(removed), patterns.get(removed));
          }
          assertThat(index.isEmpty()).isTrue();
        });
  }

  private static String regexOf(String pattern) {
    return pattern.replace(".", "\\.").replace("*", "[^.]+").replace(">", ".+");
  }

  @Test
  void theLongestDottedTopicTakesItsSubjects() {
    var names = new TopicNames(List.of("shop.eu", "shop.eu.orders"));

    assertThat(names.addressOf("shop.eu.orders.placed"))
        .isEqualTo(new TopicNames.Address("shop.eu.orders", "placed"));
    assertThat(names.addressOf("shop.eu")).isEqualTo(new TopicNames.Address("shop.eu", ""));
    assertThat(names.addressOf("shop.europe")).isEqualTo(new TopicNames.Address("shop", "europe"));
    assertThat(names.topicsOf("SHOP_EU")).containsExactly("shop.eu", "SHOP_EU", "shop_eu");
  }
}
