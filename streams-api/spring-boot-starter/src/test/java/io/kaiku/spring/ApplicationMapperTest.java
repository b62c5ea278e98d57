package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.json.Difference;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JsonMapping;
import io.kaiku.json.PayloadSampler;
import io.kaiku.json.PropertyComparison;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.time.ZoneId;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

class ApplicationMapperTest {
  enum State {
    OPEN
  }

  record Order(String orderId, long totalCents, State orderState) {}

  record Invoice(Mappers.Money total) {}

  @ParameterizedTest
  @EnumSource
  void thePropertySelectsTheWriterAndBothFormsAreRead(Mappers mapper) {
    var order = new Order("42", 1_999, null);
    Codec<Object> off = mapper.codecs(true, false).of(Order.class);
    Codec<Object> on = mapper.codecs(true, true).of(Order.class);

    assertThat(off.encode(order))
        .isEqualTo(json("{'orderId':'42','totalCents':1999,'orderState':null}"));
    assertThat(on.encode(order))
        .isEqualTo(json("{'order_id':'42','total_cents':1999,'order_state':null}"));
    for (Codec<Object> codec : List.of(off, on)) {
      assertThat(codec.decode(json("{'order_id':'42','total_cents':1999,'added':1}")))
          .isEqualTo(order);
      assertThat(codec.decode(json("{'totalCents':1999,'orderId':'42','added':1}")))
          .isEqualTo(order);
      assertThat(codec.decode(json("{'order_id':'42'}"))).isEqualTo(new Order("42", 0, null));
    }
  }

  @ParameterizedTest
  @EnumSource
  void anInvalidFieldIsNotHiddenByTheMapperThatIgnoresIt(Mappers mapper) {
    for (boolean applicationMapper : List.of(false, true)) {
      Codec<Object> codec = mapper.codecs(true, applicationMapper).of(Order.class);
      for (String field : List.of("orderState", "order_state")) {
        assertThatThrownBy(() -> codec.decode(json("{'" + field + "':'NEW'}")))
            .as("%s, %s", field, applicationMapper)
            .hasMessageContainingAll("field " + field + ": ", "NEW");
      }
    }
  }

  record Shipment(String orderId, String carrier, int parcels) {}

  record TextInvoice(String total) {}

  @ParameterizedTest
  @EnumSource
  void peersCompareTheirTypesWhicheverMapperWrites(Mappers mapper) {
    var both = List.of(mapper.codecs(true, false), mapper.codecs(true, true));
    for (PayloadCodecs sender : both) {
      for (PayloadCodecs receiver : both) {
        Shape order = Shaped.shapeOf(sender.of(Order.class), Shape.Use.WRITE);
        assertThat(order.readAs(Shaped.shapeOf(receiver.of(Order.class), Shape.Use.READ))).isNull();
        assertThat(order.readAs(Shaped.shapeOf(receiver.of(Shipment.class), Shape.Use.READ)))
            .returns(true, Difference::unrelated);
        assertThat(
                new PayloadSampler(receiver.of(Order.class))
                    .check("a", sender.of(Order.class).encode(new Order("1", 2, null))))
            .isNull();
      }
    }
    assertThat(
            Shaped.shapeOf(both.getLast().of(Invoice.class), Shape.Use.WRITE)
                .readAs(Shaped.shapeOf(Codec.json(TextInvoice.class), Shape.Use.READ)))
        .as("a class that the application's module writes as text")
        .isNull();
  }

  record Checked(String orderId) {
    Checked {
      Objects.requireNonNull(orderId);
    }
  }

  record Zoned(String orderId, ZoneId zone) {}

  @ParameterizedTest
  @EnumSource
  void storedEventsAreReadAlthoughOneMapperRejectsThem(Mappers mapper) {
    PayloadCodecs codecs = mapper.codecs(true, true);

    for (String field : List.of("orderId", "order_id")) {
      assertThat(codecs.of(Checked.class).decode(json("{'" + field + "':'1','removed':2}")))
          .isEqualTo(new Checked("1"));
    }
    assertThat(
            codecs
                .of(Zoned.class)
                .decode(
                    json("{'orderId':'1','zone':['ZoneRegion','Europe/Helsinki'],'removed':2}")))
        .isEqualTo(new Zoned("1", ZoneId.of("Europe/Helsinki")));
  }

  @ParameterizedTest
  @EnumSource
  void aValueThatNeedsTheApplicationsModuleArrivesOrIsRefused(Mappers mapper) {
    var invoice = new Invoice(Mappers.Money.parse("1999"));
    PayloadCodecs off = mapper.codecs(false, false);
    PayloadCodecs on = mapper.codecs(false, true);
    for (int i = 0; i < 200; i++) {
      off.of(Invoice.class).encode(new Invoice(Mappers.Money.parse("0")));
    }

    for (Object event : List.of(invoice, List.of(invoice))) {
      assertThatThrownBy(() -> off.of(event.getClass()).encode(event))
          .hasMessageContainingAll("total", "Money", "kaiku.bus.codecs.application-mapper=true");
    }
    for (PayloadCodecs receiver : List.of(off, on)) {
      assertThat(receiver.of(Invoice.class).decode(on.of(Invoice.class).encode(invoice)))
          .hasToString("Invoice[total=1999]");
    }
  }

  static final class Sku {
    private final String code;

    private Sku(char[] letters) {
      code = new String(letters);
    }

    static Sku parse(String code) {
      return new Sku(code.toCharArray());
    }

    public String getCode() {
      return code;
    }
  }

  abstract static class SkuAsText {
    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    static Sku parse(String code) {
      return Sku.parse(code);
    }

    @JsonValue
    abstract String getCode();
  }

  @Test
  void aClassThatIsWrittenCompletelyIsPublishedForSubscribersOfAnotherClass() {
    var beans = new DefaultListableBeanFactory();
    beans.registerSingleton("mapper", new ObjectMapper().addMixIn(Sku.class, SkuAsText.class));
    Codec<Object> codec = new PayloadCodecs(beans, new KaikuProperties.Codecs()).of(Sku.class);

    assertThat(codec.encode(Sku.parse("tea"))).isEqualTo(json("{'code':'tea'}"));
    assertThat(codec.decode(json("'tea'"))).hasFieldOrPropertyWithValue("code", "tea");
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS)
  interface Named {}

  record Loaded(int id) implements Named {}

  @ParameterizedTest
  @EnumSource
  void aClassThatTheDataNamesIsLoadedOnlyWithTheProperty(Mappers mapper) {
    Codec<Object> on = mapper.codecs(false, true).of(Named.class);
    Bytes event = on.encode(new Loaded(1));

    assertThat(on.decode(event)).isEqualTo(new Loaded(1));
    assertThatThrownBy(() -> mapper.codecs(false, false).of(Named.class).decode(event))
        .isInstanceOf(CodecException.class);
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  interface TypeNames {}

  @Test
  void aTypeNameThatOnlyTheApplicationWritesCountsAsADifference() {
    var beans = new DefaultListableBeanFactory();
    beans.registerSingleton(
        "mapper",
        tools.jackson.databind.json.JsonMapper.builder()
            .addMixIn(Order.class, TypeNames.class)
            .build());
    for (JsonMapping application :
        List.of(
            Jackson3Mapping.find(beans, false),
            Jackson2Mapping.of(new ObjectMapper().addMixIn(Order.class, TypeNames.class), false))) {
      assertThat(
              PropertyComparison.of(Order.class, Jackson2Mapping.UNCHECKED, application)
                  .differentClass())
          .contains(Order.class);
      assertThat(
              PropertyComparison.of(Checked.class, Jackson2Mapping.UNCHECKED, application)
                  .differentClass())
          .isEmpty();
    }
  }

  @Test
  void thePropertyNeedsAMapperAndAppliesToAResolverThatReturnsTheDefaults() {
    var beans = new DefaultListableBeanFactory();
    var properties = new KaikuProperties.Codecs();
    properties.setApplicationMapper(true);
    assertThatThrownBy(() -> new PayloadCodecs(beans, properties).of(Order.class))
        .hasMessageContaining("no single or primary Jackson mapper");

    beans.registerSingleton("mapper", Mappers.JACKSON_2.create(true));
    beans.registerSingleton("resolver", CodecResolver.defaults());

    assertThat(new PayloadCodecs(beans, properties).of(Checked.class).encode(new Checked("1")))
        .isEqualTo(json("{'order_id':'1'}"));
  }

  private static Bytes json(String text) {
    return Bytes.utf8(text.replace('\'', '"'));
  }
}
