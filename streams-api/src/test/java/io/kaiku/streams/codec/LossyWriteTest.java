package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import com.google.protobuf.ListValue;
import com.google.protobuf.Value;
import io.kaiku.streams.bus.Meta;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Each codec refuses to write a value that would not be read back. */
class LossyWriteTest {
  private static final String WHOLE = "a?" + Character.toString(0x1F600);
  private static final String CUT = WHOLE.substring(0, 3);

  static class Payment {}

  static final class Refund extends Payment {}

  /** Kryo cannot create it, because it has no constructor without parameters. */
  static final class Price {
    final long cents;

    Price(long cents) {
      this.cents = cents;
    }
  }

  /** Kryo writes only its elements. */
  public static final class Page extends ArrayList<String> {
    private static final long serialVersionUID = 1;
    int number;
  }

  record Book(List<String> page) {}

  /** JSON does not write its field. */
  public static final class Account {
    public String id = "1";
    long balance;
  }

  @Test
  void jsonChecksEveryValueOfAClassThatMayLoseAField() {
    Codec<Account> codec = Codec.json(Account.class);
    var account = new Account();
    for (int i = 0; i < 200; i++) {
      codec.encode(account);
    }
    account.balance = 7;

    assertThatThrownBy(() -> codec.encode(account)).hasMessageContaining("field balance");
  }

  /** Counts its comparisons. */
  public static final class Code {
    static final AtomicInteger COMPARISONS = new AtomicInteger();

    @JsonValue final String text;

    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    Code(String text) {
      this.text = text;
    }

    @Override
    public boolean equals(Object other) {
      COMPARISONS.incrementAndGet();
      return other instanceof Code code && text.equals(code.text);
    }

    @Override
    public int hashCode() {
      return text.hashCode();
    }
  }

  /** Has no {@code equals}. */
  public static final class Item {
    public Code code = new Code("");
    public Account account = new Account();
  }

  record Stock(Set<Item> items) {}

  @Test
  void aSetOfObjectsWithoutEqualsIsComparedInLinearTime() {
    Set<Item> items = new HashSet<>();
    for (int i = 0; i < 1_000; i++) {
      var item = new Item();
      item.code = new Code("c" + i);
      items.add(item);
    }
    Codec<Stock> codec = Codec.json(Stock.class);

    codec.encode(new Stock(items));

    assertThat(Code.COMPARISONS).hasValueBetween(1_000, 4_000);
    items.iterator().next().account.balance = 7;
    assertThatThrownBy(() -> codec.encode(new Stock(items))).hasMessageContaining("balance");
  }

  @Test
  void kryoRefusesASubclassOfTheEventClass() {
    var codec = Codec.kryo(Payment.class).register(Payment.class, Refund.class).build();

    assertThatThrownBy(() -> codec.encode(new Refund()))
        .hasMessageContaining("Refund without its class");
  }

  @Test
  void kryoRefusesAValueThatItCannotRestore() {
    var page = new Page();
    page.number = 2;

    assertThatThrownBy(
            () -> Codec.kryo(Price.class).register(Price.class).build().encode(new Price(1)))
        .hasMessageContaining("cannot be read back");
    assertThatThrownBy(
            () ->
                Codec.kryo(Book.class)
                    .register(Book.class, Page.class)
                    .build()
                    .encode(new Book(page)))
        .hasMessageContaining("field page.number");
  }

  @Test
  void textRefusesHalfOfACharacter() {
    assertThat(Codec.utf8().decode(Codec.utf8().encode(WHOLE))).isEqualTo(WHOLE);
    assertThatThrownBy(() -> Codec.utf8().encode(CUT)).hasMessageContaining("surrogate");
  }

  @Test
  void keysAndHeadersRefuseHalfOfACharacter() {
    assertThat(Meta.key(WHOLE).header("note", WHOLE).headers()).containsValue(WHOLE);
    assertThatThrownBy(() -> Meta.key(CUT)).hasMessageContaining("surrogate");
    assertThatThrownBy(() -> Meta.none().eventId(CUT)).hasMessageContaining("surrogate");
  }

  @Test
  void protobufRefusesHalfOfACharacter() {
    Codec<ListValue> codec = Codec.protobuf(ListValue.class);

    assertThat(codec.decode(codec.encode(listOf(WHOLE)))).isEqualTo(listOf(WHOLE));
    assertThatThrownBy(() -> codec.encode(listOf(CUT))).hasMessageContaining("surrogate");
  }

  private static ListValue listOf(String text) {
    return ListValue.newBuilder().addValues(Value.newBuilder().setStringValue(text)).build();
  }
}
