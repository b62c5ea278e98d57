package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopicFilterTest {
  @ParameterizedTest
  @CsvSource({"1, 0", "20, 2", "1000, 2", "4000, 600", "10000, 10500"})
  void aSignedFilterHasAllItsTopicsAndFewOthers(int topics, int maxFalseMatches)
      throws MalformedException {
    List<TopicFilter.Key> joined = keys("joined.", topics);
    Offer signed = Offer.sign(identity(0), 1, "", List.of(), Map.of(), TopicFilter.of(joined));

    TopicFilter filter = Offer.open(signed.envelope()).topics();

    assertThat(joined).allMatch(filter::mayContain);
    assertThat(keys("other.", 20_000).stream().filter(filter::mayContain).count())
        .isLessThanOrEqualTo(maxFalseMatches);
    assertThat(joined).noneMatch(TopicFilter.EMPTY::mayContain);
  }

  @Test
  void onlyAPeerWithTheSameListFindsARestrictedTopic() {
    PeerId one = identity(1).peerId();
    PeerId two = identity(2).peerId();

    var filter = TopicFilter.of(List.of(TopicFilter.Key.of("salaries", List.of(one, two))));

    assertThat(filter.mayContain(TopicFilter.Key.of("salaries", List.of(two, one)))).isTrue();
    assertThat(filter.mayContain(TopicFilter.Key.of("salaries", List.of(one)))).isFalse();
    assertThat(filter.mayContain(TopicFilter.Key.of("salaries", null))).isFalse();
  }

  @Test
  void theBitsAreThoseOfTheSpecification() {
    assertThat(TopicFilter.of(List.of(TopicFilter.Key.of("orders", null))).bits().hex())
        .isEqualTo("00000012000a00002000000818000000");
  }

  private static List<TopicFilter.Key> keys(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> TopicFilter.Key.of(prefix + i, null)).toList();
  }

  private static Identity identity(int number) {
    return Identity.ed25519(Sha256.of(Bytes.utf8("peer " + number)));
  }
}
