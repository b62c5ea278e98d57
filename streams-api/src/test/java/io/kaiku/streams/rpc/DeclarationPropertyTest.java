package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JacksonInject;
import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.kaiku.json.Difference;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.core.CallFrame;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class DeclarationPropertyTest {
  record Account(String id, long totalCents) {}

  record Login(String id, String email) {}

  record Narrow(UUID id, Optional<Integer> totalCents) {}

  record Annotated(String id, @JsonProperty("totalCents") long total) {}

  record Aliased(String id, @JsonAlias("totalCents") long total) {}

  record Computed(String id, long euros) {
    public long getTotalCents() {
      return 100 * euros;
    }
  }

  record Unwrapped(@JsonUnwrapped Account account) {}

  record Wrapper(@JsonValue Account account) {}

  record Asymmetric(@JsonProperty(access = JsonProperty.Access.WRITE_ONLY) String secret) {
    public boolean isEmpty() {
      return secret.isEmpty();
    }
  }

  @JsonDeserialize(builder = Built.Builder.class)
  record Built(long totalCents) {
    static final class Builder {
      public long totalCents;

      public Built build() {
        return new Built(totalCents);
      }
    }
  }

  record Page<T>(List<T> items) {}

  record Tree(Tree left, Tree right, Tree parent, Tree root, Tree next, Map<String, Tree> named) {}

  sealed interface Lookup {
    record Found(String id, long totalCents) implements Lookup {}

    record Missing() implements Lookup {}
  }

  private static final Codec<Account> ACCOUNT = Codec.json(Account.class);

  private static Declaration returning(Codec<?> codec) {
    return new Declaration("", Map.of("", new Declaration.Signature(List.of(), codec, 0)));
  }

  private static String compare(Codec<?> writer, Codec<?> reader) {
    Difference found = returning(writer).compare("", returning(reader).forCall(""));
    return found == null ? "agree" : found.unrelated() ? "unrelated" : "differ";
  }

  @Test
  void typesThatExchangeTheirValuesAgree() {
    for (Class<?> type :
        List.of(
            Account.class,
            Narrow.class,
            Built.class,
            Annotated.class,
            Unwrapped.class,
            Wrapper.class,
            Lookup.class,
            Map.class,
            JsonNode.class,
            Object.class)) {
      assertThat(compare(Codec.json(type), ACCOUNT)).as("from %s", type).isEqualTo("agree");
      assertThat(compare(ACCOUNT, Codec.json(type))).as("to %s", type).isEqualTo("agree");
    }
    assertThat(
            List.of(
                compare(ACCOUNT, Codec.json(Aliased.class)),
                compare(Codec.json(Computed.class), ACCOUNT),
                compare(ACCOUNT, Codec.utf8()),
                compare(Codec.json(Asymmetric.class), Codec.json(Asymmetric.class)),
                compare(Codec.bytes(), ACCOUNT),
                compare(Codec.json(Tree.class), Codec.json(Tree.class))))
        .containsOnly("agree");
  }

  @Test
  void typesWithLittleInCommonAreUnrelated() {
    for (Class<?> type : List.of(Tree.class, Login[].class, Built.class, Long.class)) {
      assertThat(compare(Codec.json(type), Codec.json(Login.class)))
          .as("from %s", type)
          .isEqualTo("unrelated");
      assertThat(compare(Codec.json(Login.class), Codec.json(type)))
          .as("to %s", type)
          .isEqualTo("unrelated");
    }
  }

  interface Moved {
    record Account(String id, long cents) {}
  }

  interface Foreign {
    record Account(String id, String email) {}

    record Session(String id, int attempts) {}
  }

  @Test
  void fewCommonPropertiesAreRefusedOnlyIfANumberWouldBeInvented() {
    record Row(String id, String localNote, boolean selected) {}

    for (Class<?> type : List.of(Login.class, Foreign.Account.class, Foreign.Session.class)) {
      assertThat(compare(Codec.json(type), ACCOUNT)).as("from %s", type).isEqualTo("unrelated");
    }
    assertThat(compare(Codec.json(Login.class), Codec.json(Lookup.class))).isEqualTo("unrelated");
    assertThat(
            List.of(
                compare(ACCOUNT, Codec.json(Row.class)),
                compare(ACCOUNT, Codec.json(Moved.Account.class)),
                compare(Codec.json(Moved.Account.class), ACCOUNT)))
        .containsOnly("differ");
  }

  @Test
  void aNumberThatTheReaderIgnoresIsNotInvented() {
    record Ignored(String id, @JsonIgnore int rank) {}
    @JsonIgnoreProperties("rank")
    record Listed(String id, int rank) {}
    @JsonIncludeProperties("id")
    record Included(String id, int rank) {}
    record ReadOnly(String id, @JsonProperty(access = JsonProperty.Access.READ_ONLY) int rank) {}
    record Injected(String id, @JacksonInject int rank) {}

    assertThat(List.of(Ignored.class, Listed.class, Included.class, ReadOnly.class, Injected.class))
        .allSatisfy(type -> assertThat(compare(ACCOUNT, Codec.json(type))).isEqualTo("agree"));
  }

  @Test
  void aSubsetOrACustomFormAgrees() {
    record Reference(String id) {}
    @JsonSerialize(using = ToStringSerializer.class)
    record Custom(long other) {}

    assertThat(
            List.of(
                compare(ACCOUNT, Codec.json(Reference.class)),
                compare(Codec.json(Reference.class), ACCOUNT),
                compare(Codec.json(Custom.class), Codec.json(String.class)),
                compare(Codec.utf8(), ACCOUNT),
                compare(ACCOUNT, Codec.bytes())))
        .containsOnly("agree");
  }

  @Test
  void aCodecThatIsCreatedForEachCallDoesNotExamineItsClassAgain() {
    for (Shape.Use use : Shape.Use.values()) {
      assertThat(Shaped.shapeOf(Codec.json(Account.class), use))
          .isSameAs(Shaped.shapeOf(ACCOUNT, use));
    }
  }

  @Test
  void typesThatMayWorkInPartOnlyDiffer() {
    var snakeCase =
        new ObjectMapper().setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE);
    assertThat(
            List.of(
                compare(Codec.json(Account.class, snakeCase), ACCOUNT),
                compare(Codec.json(Long.class), Codec.json(String.class)),
                compare(
                    Codec.json(new TypeReference<Page<Login>>() {}),
                    Codec.json(new TypeReference<Page<Account>>() {}))))
        .containsOnly("differ");
  }

  @Test
  void aLargeInterfaceFitsAndAgreesWithItsCopy() {
    Map<String, Declaration.Signature> methods = new TreeMap<>();
    for (int i = 0; i < 200; i++) {
      methods.put("m" + i, new Declaration.Signature(List.of(ACCOUNT), Codec.json(Tree.class), 0));
    }
    Bytes sent = new Declaration("a.Large", methods).forCall("m99");

    assertThat(sent.size()).isBetween(1, CallFrame.MAX_DECLARATION_BYTES);
    assertThat(new Declaration("b.Large", methods).compare("m99", sent)).isNull();
  }

  @Test
  void aDamagedDeclarationIsAcceptedOrExplained() {
    Declaration declaration = returning(Codec.json(new TypeReference<Page<Account>>() {}));
    var random = new Random(1);
    String alphabet = "{}[]\":,1a ";
    for (int i = 0; i < 2_000; i++) {
      byte[] bytes = declaration.forCall("").toArray();
      bytes[random.nextInt(bytes.length)] =
          (byte) alphabet.charAt(random.nextInt(alphabet.length()));
      Difference found = declaration.compare("", Bytes.wrap(bytes));
      assertThat(found == null || !found.text().isBlank()).as("case %d", i).isTrue();
    }
  }
}
