package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import kotlin.Metadata;
import kotlin.jvm.internal.DefaultConstructorMarker;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Reads and writes values that Jackson would change silently, with each mapper that Kaiku
 * configures.
 */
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

  /** Returns each way to get a codec whose mapper Kaiku configures. */
  static List<Named<Function<Class<?>, Codec<?>>>> all() {
    var own = (ObjectMapper) Mappers.JACKSON_2.create(false);
    own.disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    var all = new ArrayList<>(withConventions());
    all.add(Named.of("Codec.json with a mapper", type -> Codec.json(type, own)));
    return all;
  }

  static List<Named<Function<Class<?>, Codec<?>>>> withConventions() {
    assertThat(Mappers.values()).hasSize(2);
    return List.of(
        Named.of("Codec.json", Codec::json),
        Named.of("no mapper", Mappers.with()::of),
        Named.of("the application's Jackson 2", Mappers.JACKSON_2.codecs(false)::of),
        Named.of("the application's Jackson 3", Mappers.JACKSON_3.codecs(false)::of));
  }

  private static Bytes json(String text) {
    return Bytes.utf8(text.replace('\'', '"'));
  }

  @ParameterizedTest
  @MethodSource("withConventions")
  void onlyAMissingPropertyGetsItsKotlinDefault(Function<Class<?>, Codec<?>> codecs) {
    var lines =
        (Line[])
            codecs
                .apply(Line[].class)
                .decode(json("[{'sku':'a'},{'sku':'b','count':0},{'count':5,'sku':'c'}]"));

    assertThat(lines).extracting(line -> line.sku + line.count).containsExactly("a1", "b0", "c5");
  }

  @ParameterizedTest
  @MethodSource("withConventions")
  void aKotlinFlagIsReadUnderBothOfItsNames(Function<Class<?>, Codec<?>> codecs) {
    var flags =
        (Flag[])
            codecs
                .apply(Flag[].class)
                .decode(
                    json(
                        "[{'id':1,'active':true},{'id':2,'isActive':true},{'id':3,'active':false}]"));

    assertThat(flags).extracting(Flag::isActive).containsExactly(true, true, false);
  }

  /**
   * Has the constructors of {@code class Parcel(val grams: Long, val express: Boolean = false)}.
   */
  @Metadata
  public static final class Parcel {
    public final long grams;
    public final boolean express;

    @JsonCreator
    public Parcel(@JsonProperty("grams") long grams, @JsonProperty("express") boolean express) {
      this.grams = grams;
      this.express = express;
    }

    @SuppressWarnings({"UnusedMethod", "UnusedVariable"}) // It is found by reflection.
    private Parcel(long grams, boolean express, int omitted, DefaultConstructorMarker marker) {
      this(grams, (omitted & 2) == 0 && express);
    }
  }

  @ParameterizedTest
  @MethodSource("withConventions")
  void aKotlinPrimitiveMayBeMissingOnlyIfItHasADefault(Function<Class<?>, Codec<?>> codecs) {
    Codec<?> codec = codecs.apply(Parcel.class);

    assertThat(codec.decode(json("{'grams':5}"))).hasFieldOrPropertyWithValue("express", false);
    assertThatThrownBy(() -> codec.decode(json("{'express':true}")))
        .hasMessageContaining("grams is missing");
  }

  enum State {
    APPROVED,
    ABANDONED
  }

  /** Has a property of each kind, all of which are optional. */
  @JsonInclude(JsonInclude.Include.NON_DEFAULT)
  @SuppressWarnings("ArrayRecordComponent") // Jackson reads arrays of numbers by separate code.
  record Values(
      int count,
      Long cents,
      short small,
      byte tiny,
      int[] counts,
      float[] ratios,
      BigInteger huge,
      double rate,
      float ratio,
      boolean flag,
      char letter,
      String text,
      State state,
      @JsonFormat(shape = JsonFormat.Shape.NUMBER) State position,
      LocalDate day,
      LocalDateTime local,
      Date date,
      Instant at,
      Boolean paid,
      OptionalLong optional,
      Map<String, Long> totals,
      Object untyped,
      JsonNode tree) {}

  @ParameterizedTest
  @MethodSource("all")
  void aScalarThatWouldChangeIsUnreadable(Function<Class<?>, Codec<?>> codecs) {
    Codec<?> codec = codecs.apply(Values.class);
    for (String lossy :
        List.of(
            "'count':19.99",
            "'count':3000000000",
            "'count':3e9",
            "'count':null",
            "'count':''",
            "'count':'19.99'",
            "'count':true",
            "'count':1,'count':2",
            "'cents':19.99",
            "'cents':1.00000000000000000001",
            "'cents':9223372036854775808",
            "'cents':1e999999999",
            "'cents':''",
            "'small':0.5",
            "'small':40000",
            "'tiny':200",
            "'tiny':'200'",
            "'counts':[1,2.5]",
            "'counts':[null]",
            "'ratios':[0.30000000000000004]",
            "'huge':1.5",
            "'rate':9007199254740993",
            "'rate':0.123456789012345678901",
            "'rate':'0.123456789012345678901'",
            "'rate':1e400",
            "'rate':1e-400",
            "'ratio':16777217",
            "'ratio':1e39",
            "'flag':2",
            "'flag':null",
            "'paid':2",
            "'at':1700000000000",
            "'letter':65",
            "'state':1",
            "'state':'1'",
            "'state':'NEW'",
            "'day':'2030-01-31T23:00:00'",
            "'local':'2030-01-31T23:00:00Z'",
            "'date':'2030-01-31T23:00:00.000001Z'",
            "'optional':19.99",
            "'totals':{'a':19.99}",
            "'totals':{'a':1,'a':2}",
            "'count':1} {")) {
      assertThat(catchThrowable(() -> codec.decode(json("{" + lossy + "}"))))
          .as(lossy)
          .isInstanceOf(CodecException.class);
    }
    Bytes overlong = json("{'text':'").concat(Bytes.fromHex("c0af")).concat(json("'}"));
    assertThatThrownBy(() -> codec.decode(overlong)).hasMessageContaining("UTF-8");
  }

  @ParameterizedTest
  @MethodSource("all")
  void anExactConversionIsRead(Function<Class<?>, Codec<?>> codecs) {
    String digits = "0.123456789012345678901";
    var values =
        (Values)
            codecs
                .apply(Values.class)
                .decode(
                    json(
                        "{'count':'2','cents':9007199254740993.0,'small':1e3,'rate':0.10000000000000001,"
                            + "'ratio':19.99,'text':19.990,'position':1,'untyped':[0.5,"
                            + digits
                            + "],'tree':"
                            + digits
                            + "}"));

    assertThat(values)
        .extracting("count", "cents", "small", "rate", "ratio", "text", "position", "untyped")
        .containsExactly(
            2,
            9007199254740993L,
            (short) 1_000,
            0.1,
            19.99f,
            "19.990",
            State.ABANDONED,
            List.of(0.5, new BigDecimal(digits)));
    assertThat(values.tree()).hasToString(digits);
  }

  record Order(String id, long cents) {}

  public static final class OrderBean {
    public String id = "";
    public long cents;
    public int retries = 3;

    public long getEuros() {
      return cents / 100;
    }
  }

  /** Its field does not have the name of its property. */
  public static final class PrefixedBean {
    public String id = "";
    private long storedCents;

    public long getCents() {
      return storedCents;
    }

    public void setCents(long cents) {
      storedCents = cents;
    }

    public void setEuros(long euros) {
      storedCents = 100 * euros;
    }
  }

  record Added(String id, long cents, String note, Integer count, Boolean paid, Double rate) {}

  record Summary(String id, Optional<String> note, @Nullable Long discount) {}

  record Renamed(String id, @JsonAlias("cents") long totalCents) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  @JsonSubTypes(@JsonSubTypes.Type(value = Paid.class, name = "paid"))
  interface Step {}

  record Paid(String kind, long cents) implements Step {}

  @ParameterizedTest
  @MethodSource("all")
  void aMissingPrimitiveOrARenamedPropertyIsUnreadable(Function<Class<?>, Codec<?>> codecs) {
    for (Class<?> type : List.of(Order.class, OrderBean.class, PrefixedBean.class)) {
      Codec<?> codec = codecs.apply(type);
      Map.of(
              "{'id':'1'}", "cents is missing",
              "{'id':'1','cents':null}", "field cents",
              "{'id':'1','totalCents':5}", "renamed it to totalCents",
              "{'orderId':'1','cents':5}", "renamed it to orderId")
          .forEach(
              (text, problem) ->
                  assertThatThrownBy(() -> codec.decode(json(text))).hasMessageContaining(problem));
    }
    // Jackson buffers the tokens that precede the name of the type.
    for (String step : List.of("{'kind':'paid'}", "{'cents':19.99,'kind':'paid'}")) {
      assertThatThrownBy(() -> codecs.apply(Step.class).decode(json(step)))
          .hasMessageContaining("cents");
    }
  }

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  @JsonPropertyOrder({"tags", "cents", "note"})
  record Row(List<String> tags, long cents, String note) {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  @JsonPropertyOrder({"tags", "cents", "note"})
  static final class RowBean {
    public String note = "";
    public long cents;
    public List<String> tags = List.of();
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  @JsonSubTypes(@JsonSubTypes.Type(value = Rows.class, name = "rows"))
  interface Table {}

  record Rows(Row row) implements Table {}

  @ParameterizedTest
  @MethodSource("all")
  void aPrimitiveThatIsMissingFromAnArrayIsUnreadable(Function<Class<?>, Codec<?>> codecs) {
    // Jackson buffers the tokens that precede the name of the type.
    Map.of(Row.class, "#", RowBean.class, "#", Table.class, "{'row':#,'kind':'rows'}")
        .forEach(
            (type, form) -> {
              Codec<?> codec = codecs.apply(type);
              for (String row : List.of("[['a'],5,'n']", "[[],5]")) {
                assertThat(codec.decode(json(form.replace("#", row))))
                    .hasFieldOrPropertyWithValue(type == Table.class ? "row.cents" : "cents", 5L);
              }
              for (String row : List.of("[['a','b','c']]", "[]")) {
                assertThatThrownBy(() -> codec.decode(json(form.replace("#", row))))
                    .hasMessageContaining("cents is missing");
              }
            });
  }

  @ParameterizedTest
  @MethodSource("all")
  void aPropertyCanBeAddedRenamedAndRemoved(Function<Class<?>, Codec<?>> codecs) {
    Bytes old = json("{'id':'1','cents':5}");

    assertThat(codecs.apply(Order.class).decode(json("{'id':'1','more':{'a':[{}]},'cents':5}")))
        .isEqualTo(new Order("1", 5));
    assertThat(codecs.apply(Added.class).decode(old))
        .isEqualTo(new Added("1", 5, null, null, null, null));
    assertThat(codecs.apply(Summary.class).decode(old))
        .isEqualTo(new Summary("1", Optional.empty(), null));
    assertThat(codecs.apply(Renamed.class).decode(old)).isEqualTo(new Renamed("1", 5));
    assertThat(codecs.apply(OrderBean.class).decode(json("{'id':'1','cents':5,'euros':0}")))
        .hasFieldOrPropertyWithValue("retries", 3);
    assertThat(codecs.apply(PrefixedBean.class).decode(old))
        .hasFieldOrPropertyWithValue("cents", 5L);
  }

  /** Has a field without a getter, and considers only its ID in {@code equals}. */
  public static class Account {
    public String id = "1";
    private long balance;
    @JsonIgnore public int cache = 1;

    static Account with(long balance) {
      var account = new Account();
      account.balance = balance;
      account.cache = 2;
      return account;
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Account account && id.equals(account.id);
    }

    @Override
    public int hashCode() {
      return id.hashCode();
    }

    @Override
    public String toString() {
      return id + " " + balance;
    }
  }

  public static final class Savings extends Account {}

  record Holder(Account account) {}

  record Untyped(Object value) {}

  record Envelope<T>(T body) {}

  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  record Tags(List<String> tags) {}

  record Day(@JsonFormat(pattern = "yyyy-MM-dd'T'HH:mm") LocalDateTime at) {}

  @SuppressWarnings("unchecked") // The codec is that of the value's class.
  private static Codec<Object> codecOf(Function<Class<?>, Codec<?>> codecs, Object value) {
    return (Codec<Object>) codecs.apply(value.getClass());
  }

  @ParameterizedTest
  @MethodSource("all")
  void everyValueThatWouldChangeFailsItsPublish(Function<Class<?>, Codec<?>> codecs) {
    Codec<Object> accounts = codecOf(codecs, new Account());
    for (int i = 0; i < 200; i++) {
      accounts.encode(Account.with(0));
    }
    assertThatThrownBy(() -> accounts.encode(Account.with(7)))
        .hasMessageContainingAll("field balance", "@JsonIgnore");
    assertThatThrownBy(() -> accounts.encode(new Savings())).hasMessageContaining("Savings");

    for (Object lossy :
        List.of(
            new Holder(Account.with(7)),
            new Holder(new Savings()),
            List.of(Account.with(7)),
            Map.of("a", Set.of(Account.with(7))),
            new Envelope<>(Account.with(7)),
            new Untyped(Instant.EPOCH),
            new Untyped(Double.NaN),
            new Untyped(new Order("1", 5)),
            new Untyped(Map.of(1, "a")),
            new Tags(List.of()),
            new Day(LocalDateTime.of(2030, 1, 31, 12, 0, 1)))) {
      assertThat(catchThrowable(() -> codecOf(codecs, lossy).encode(lossy)))
          .as("%s", lossy)
          .isInstanceOf(CodecException.class)
          .hasMessageContaining("unchanged");
    }
  }

  record Meeting(ZonedDateTime at, OffsetDateTime until) {}

  record Measured(double rate, float ratio, BigDecimal price, String text, char letter) {}

  record Steps(List<Step> steps, Map<State, Set<Order>> orders) {}

  record Flat(String name, @JsonUnwrapped Order order) {}

  @ParameterizedTest
  @MethodSource("withConventions")
  void unusualValuesArriveEqual(Function<Class<?>, Codec<?>> codecs) {
    var random = new SplittableRandom(1);
    var noon = ZonedDateTime.parse("2030-01-31T12:00:00.000000001+02:00[Europe/Helsinki]");
    List<Object> values =
        new ArrayList<>(
            List.of(
                new Meeting(noon, noon.toOffsetDateTime()),
                new Measured(Double.NaN, Float.NEGATIVE_INFINITY, new BigDecimal("1E+3"), "", 'a'),
                new Measured(-0.0, Float.MIN_VALUE, new BigDecimal("19.990"), "\uD83D\uDE00", '1'),
                new Steps(
                    List.of(new Paid("card", 5)),
                    Map.of(State.APPROVED, Set.of(new Order("1", 2), new Order("2", 3)))),
                new Flat("a", new Order("1", 2)),
                new Untyped(Map.of("a", List.of(1, 0.1, true, "b")))));
    for (int i = 0; i < 200; i++) {
      values.add(
          new Measured(
              Double.longBitsToDouble(random.nextLong()),
              Float.intBitsToFloat(random.nextInt()),
              BigDecimal.valueOf(random.nextLong(), random.nextInt(-30, 30)),
              "a",
              'b'));
    }
    for (Object value : values) {
      Codec<Object> codec = codecOf(codecs, value);
      assertThat(codec.decode(codec.encode(value))).isEqualTo(value);
    }
  }

  @ParameterizedTest
  @MethodSource("all")
  void anUnpairedSurrogateArrivesOrFailsItsPublish(Function<Class<?>, Codec<?>> codecs) {
    for (String text : List.of("\uD83D", "\uD83Dx", "\uDE00\uD83D")) {
      var order = new Order(text, 1);
      Codec<Object> codec = codecOf(codecs, order);
      Bytes encoded;
      try {
        encoded = codec.encode(order);
      } catch (CodecException refused) {
        continue;
      }
      assertThat(codec.decode(encoded)).isEqualTo(order);
    }
  }

  @Test
  void anotherLibraryNeitherReadsNorWritesAChangedValue() {
    var mapper = tools.jackson.databind.json.JsonMapper.shared();
    Codec<Order> orders = Codec.json(Order.class, mapper::writeValueAsBytes, mapper::readValue);
    Codec<Account> accounts =
        Codec.json(Account.class, mapper::writeValueAsBytes, mapper::readValue);

    assertThat(orders.decode(json("{'cents':19.0, 'id':'1'}"))).isEqualTo(new Order("1", 19));
    assertThatThrownBy(() -> orders.decode(json("{'id':'1','cents':19.99}")))
        .hasMessageContaining("/cents changes");
    assertThatThrownBy(() -> accounts.encode(Account.with(7))).hasMessageContaining("balance");
  }
}
