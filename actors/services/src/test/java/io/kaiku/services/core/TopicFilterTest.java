package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopicFilterTest {
  @ParameterizedTest
  @CsvSource({"1, 0", "20, 2", "700, 2", "2000, 90", "10000, 15500"})
  void aSignedFilterHasAllItsTopicsAndFewOthers(int topics, int maxFalseMatches)
      throws MalformedException {
    List<TopicFilter.Key> joined = keys("joined.", topics);
    ServiceOffer signed =
        ServiceOffer.sign(
            identity(0), 1, "", List.of(), Map.of(), TopicFilter.of("", joined), TopicFilter.EMPTY);

    TopicFilter filter = ServiceOffer.open(signed.envelope()).topics();

    assertThat(joined).allMatch(filter::mayContain);
    assertThat(keys("other.", 20_000).stream().filter(filter::mayContain).count())
        .isLessThanOrEqualTo(maxFalseMatches);
    assertThat(joined).noneMatch(TopicFilter.EMPTY::mayContain);
  }

  @Test
  void theLargestFilterTakesLessThan4KiB() {
    var filter = TopicFilter.of("n".repeat(64), keys("joined.", 10_000));

    ServiceOffer with =
        ServiceOffer.sign(identity(0), 1, "", List.of(), Map.of(), filter, TopicFilter.EMPTY);
    ServiceOffer without =
        ServiceOffer.sign(
            identity(0), 1, "", List.of(), Map.of(), TopicFilter.EMPTY, TopicFilter.EMPTY);

    assertThat(with.envelope().size() - without.envelope().size()).isBetween(3_072, 4_096);
    assertThat(filter.isSelective()).isFalse();
  }

  @Test
  void theBitsAreThoseOfTheSpecification() {
    assertThat(TopicFilter.of("", List.of(TopicFilter.Key.of("orders"))).bits().hex())
        .isEqualTo("00000000008001108000050000002000");
  }

  private static List<TopicFilter.Key> keys(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> TopicFilter.Key.of(prefix + i)).toList();
  }

  private static Identity identity(int number) {
    return Identity.ed25519(Sha256.of(Bytes.utf8("peer " + number)));
  }
}
