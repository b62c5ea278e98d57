package io.kaiku.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NameLimitTest {
  @Test
  void generatedNamesDisplaceNoService() {
    var random = new Random(1);
    var limit = new NameLimit(128);
    for (IntFunction<String> names :
        List.<IntFunction<String>>of(
            i -> "users." + i + ".get",
            i -> "session" + i,
            i -> "rooms/" + Integer.toString(i, 36),
            i -> new UUID(random.nextLong(), random.nextLong()).toString())) {
      long admitted = IntStream.range(0, 10_000).mapToObj(names).filter(limit::admits).count();
      assertThat(admitted).isLessThanOrEqualTo(128);
    }

    assertThat(List.of("taxes", "prices.eu", "users.0.get")).allMatch(limit::admits);
    assertThat(limit.admits("users.200.get")).isFalse();
  }

  @Test
  void generatedNamesDisplaceNoServiceThatHasTheirPrefix() {
    for (String prefix : List.of("com.acme.", "/", "orders.")) {
      var limit = new NameLimit(32);

      assertThat(IntStream.range(0, 100).filter(i -> limit.admits(prefix + "users." + i)))
          .hasSize(32);
      assertThat(limit.admits(prefix + "taxes")).as(prefix).isTrue();
    }
  }

  @Test
  void generatedWordsTakeOnlyAPartOfTheReserve() {
    var limit = new NameLimit(128);
    IntStream.range(0, 128).forEach(i -> assertThat(limit.admits("visits." + i)).isTrue());

    assertThat(IntStream.range(1, 200).filter(i -> limit.admits("users." + "a".repeat(i))))
        .hasSize(32);
  }

  @Test
  void namesOfManyFamiliesAreBoundedToo() {
    var limit = new NameLimit(4);

    assertThat("abcdefghijklmnop".chars().mapToObj(Character::toString).filter(limit::admits))
        .hasSize(8);
  }
}
