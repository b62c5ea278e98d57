package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.aggregator.ArgumentsAccessor;
import org.junit.jupiter.params.provider.CsvSource;

/** Each cell is a list of peers, with one letter for each. An empty cell is a missing list. */
class ResolvedAccessTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # durable | streams | rules | catalogue | store | readers | live | named | may forward
                    |         |       |           |       |         |      | ''    | abc
            a       |         |       |           |       | a       |      | a     | ''
            ''      | b       |       |           |       | ''      | b    | b     | b
                    | b       |       |           |       | b       | b    | b     | b
                    |         | c     |           |       | c       | c    | c     | c
                    | b       | c     |           |       | b       | b    | b     | b
            a       |         | c     |           |       | a       | c    | ac    | c
            a       | b       | c     |           |       | a       | b    | ab    | b
                    |         |       | a         |       |         |      | ''    | ''
                    |         |       |           | a     |         |      | ''    | ''
                    | b       |       | a         | a     | b       | b    | b     | b
          """)
  void resolvesReaders(ArgumentsAccessor row) {
    ResolvedAccess access = resolve(row, list -> new Manifest.Access(null, list, null));

    assertThat(textOf(access.readers())).isEqualTo(row.getString(5));
    assertThat(textOf(access.subscribers())).isEqualTo(row.getString(6));
    assertThat(matching(access::names)).isEqualTo(row.getString(7));
    assertThat(matching(access::mayForward)).isEqualTo(row.getString(8));
    assertThat(access.isRestricted()).isEqualTo(row.get(5) != null);
    assertThat(access.publishers()).isNull();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # durable | streams | rules | catalogue | store | publishers | live | listed | may forward
                    |         |       |           |       |            |      | ''     | abc
            a       |         |       |           |       | a          |      | a      | abc
            ''      | b       |       |           |       | ''         | b    | ''     | abc
                    |         | c     |           |       | c          | c    | c      | abc
                    | b       | c     |           |       | b          | b    | b      | abc
            a       | b       | c     |           |       | a          | b    | a      | abc
                    |         |       | a         |       |            |      | a      | ''
            ab      |         |       | bc        |       | ab         |      | b      | abc
                    |         |       |           | a     |            |      | ''     | abc
          """)
  void resolvesPublishers(ArgumentsAccessor row) {
    ResolvedAccess access = resolve(row, list -> new Manifest.Access(list, null, null));

    assertThat(textOf(access.publishers())).isEqualTo(row.getString(5));
    assertThat(textOf(access.livePublishers())).isEqualTo(row.getString(6));
    assertThat(matching(access::listsPublisher)).isEqualTo(row.getString(7));
    assertThat(matching(access::mayForward)).isEqualTo(row.getString(8));
    assertThat(access.isRestricted()).isEqualTo(row.get(5) != null);
    assertThat(access.readers()).isNull();
  }

  private static ResolvedAccess resolve(
      ArgumentsAccessor row, Function<List<PeerId>, Manifest.Access> role) {
    IntFunction<Manifest.Access> source =
        column -> {
          String cell = row.getString(column);
          return cell == null
              ? Manifest.Access.OPEN
              : role.apply(cell.chars().mapToObj(SimPeer::numbered).toList());
        };
    return ResolvedAccess.of(
        source.apply(0),
        live(source.apply(1)),
        live(source.apply(2)),
        source.apply(3),
        source.apply(4));
  }

  private static TopicAccess live(Manifest.Access lists) {
    return new TopicAccess(
        lists.publishers() == null ? null : Set.copyOf(lists.publishers()),
        lists.readers() == null ? null : Set.copyOf(lists.readers()));
  }

  private static @Nullable String textOf(@Nullable Collection<PeerId> list) {
    return list == null ? null : matching(list::contains);
  }

  private static String matching(Predicate<PeerId> test) {
    return "abc"
        .chars()
        .filter(letter -> test.test(SimPeer.numbered(letter)))
        .mapToObj(Character::toString)
        .collect(Collectors.joining());
  }
}
