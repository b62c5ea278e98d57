package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.kaiku.harness.CapturedLog;
import io.kaiku.json.RoundingLog;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import kotlin.Metadata;
import kotlin.jvm.internal.DefaultConstructorMarker;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

/** Reads values that Jackson would change silently, with each mapper that Kaiku configures. */
class ChangedValuesTest {
  /**
   * Has the constructors of Kotlin's {@code data class Line(val sku: String, val count: Int = 1)}.
   */
  public static final class Line {
    public final String sku;
    public final int count;

    @JsonCreator // Kotlin needs no annotation, because its second constructor is synthetic.
    public Line(@JsonProperty("sku") String sku, @JsonProperty("count") int count) {
      this.sku = sku;
      this.count = count;
    }

    @SuppressWarnings({"UnusedMethod", "UnusedVariable"}) // It is found by reflection.
    private Line(String sku, int count, int omitted, DefaultConstructorMarker marker) {
      this(sku, (omitted & 2) == 0 ? count : 1);
    }
  }

  /** Has the members of Kotlin's {@code class Flag(val id: Int, val isActive: Boolean)}. */
  @Metadata
  public static final class Flag {
    public final int id;
    private final boolean isActive;

    public Flag(int id, boolean isActive) {
      this.id = id;
      this.isActive = isActive;
    }

    public boolean isActive() {
      return isActive;
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // Jackson reads arrays of numbers by separate code.
  record Numbers(int count, Long cents, short small, int[] counts, double rate, Object untyped) {}

  /** Returns the ways to get a codec in which Jackson 2 reads first. */
  static List<Named<Function<Class<?>, Codec<?>>>> jackson2() {
    return List.of(
        Named.of("Codec.json", Codec::json),
        Named.of(
            "no mapper",
            new PayloadCodecs(new DefaultListableBeanFactory(), new KaikuProperties.Codecs())::of),
        Named.of("beside Jackson 2", Mappers.JACKSON_2.codecs(false, false)::of),
        Named.of("beside Jackson 3", Mappers.JACKSON_3.codecs(false, false)::of),
        Named.of("the application's Jackson 2", Mappers.JACKSON_2.codecs(false, true)::of));
  }

  static List<Named<Function<Class<?>, Codec<?>>>> all() {
    var all = new ArrayList<>(jackson2());
    all.add(Named.of("the application's Jackson 3", Mappers.JACKSON_3.codecs(false, true)::of));
    assertThat(all)
        .as("two for each mapper, and two without")
        .hasSize(2 * Mappers.values().length + 2);
    return all;
  }

  private static Bytes json(String text) {
    return Bytes.utf8(text.replace('\'', '"'));
  }

  @ParameterizedTest
  @MethodSource("jackson2")
  void onlyAMissingPropertyGetsItsKotlinDefault(Function<Class<?>, Codec<?>> codecs) {
    var lines =
        (Line[])
            codecs
                .apply(Line[].class)
                .decode(json("[{'sku':'a'},{'sku':'b','count':0},{'count':5,'sku':'c'}]"));

    assertThat(lines).extracting(line -> line.sku + line.count).containsExactly("a1", "b0", "c5");
  }

  @ParameterizedTest
  @MethodSource("jackson2")
  void aKotlinFlagIsReadUnderBothOfItsNames(Function<Class<?>, Codec<?>> codecs) {
    var flags =
        (Flag[])
            codecs
                .apply(Flag[].class)
                .decode(json("[{'active':true},{'isActive':true},{'active':false}]"));

    assertThat(flags).extracting(Flag::isActive).containsExactly(true, true, false);
  }

  @ParameterizedTest
  @MethodSource("all")
  void aNumberThatLosesDigitsIsReported(Function<Class<?>, Codec<?>> codecs) {
    for (String lossy :
        List.of(
            "{'count':19.99}",
            "{'cents':19.99}",
            "{'small':0.5}",
            "{'counts':[1,2.5]}",
            "{'rate':1234567890123456789}",
            "{'untyped':0.123456789012345678901}")) {
      assertThat(warningsOf(codecs, lossy))
          .as(lossy)
          .singleElement()
          .asString()
          .contains("BigDecimal");
    }
    assertThat(
            warningsOf(
                codecs,
                "{'count':2.0,'cents':1e3,'rate':-1.2345678901234567E-100,'untyped':[0.50000000000000000000,1234567890123456789]}"))
        .isEmpty();
  }

  private static List<String> warningsOf(Function<Class<?>, Codec<?>> codecs, String text) {
    try (var log = CapturedLog.warningsOf(RoundingLog.class)) {
      var unused = codecs.apply(Numbers.class).decode(json(text));
      return log.lines().stream().filter(line -> line.contains("Numbers")).toList();
    }
  }
}
