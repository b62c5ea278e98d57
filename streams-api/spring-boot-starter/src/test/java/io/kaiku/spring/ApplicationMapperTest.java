package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.json.Difference;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.time.ZoneId;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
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
  void theApplicationsMapperWritesAndKaikusFormIsReadToo(Mappers mapper) {
    var order = new Order("42", 1_999, null);
    Codec<Object> codec = mapper.codecs(true).of(Order.class);

    assertThat(codec.encode(order))
        .isEqualTo(json("{'order_id':'42','total_cents':1999,'order_state':null}"));
    assertThat(codec.decode(Codec.json(Order.class).encode(order))).isEqualTo(order);
    for (String text :
        List.of(
            "{'order_id':'42','total_cents':1999}",
            "{'order_id':'42','total_cents':1999,'order_state':null,'added':1}",
            "{'totalCents':1999,'orderId':'42','orderState':null,'added':1}")) {
      assertThat(codec.decode(json(text))).isEqualTo(order);
    }
    assertThatThrownBy(() -> codec.decode(json("{'order_id':'42'}")))
        .hasMessageContaining("total_cents is missing");
  }

  @ParameterizedTest
  @EnumSource
  void anInvalidFieldIsNotHiddenByTheMapperThatIgnoresIt(Mappers mapper) {
    Codec<Object> codec = mapper.codecs(true).of(Draft.class);
    for (String field : List.of("orderState", "order_state")) {
      assertThatThrownBy(() -> codec.decode(json("{'" + field + "':'NEW'}")))
          .hasMessageContainingAll("field " + field + ": ", "NEW");
    }
  }

  record Draft(@Nullable State orderState) {}

  record Payment(String id, String cardNumber, int pin) {}

  abstract static class WithoutSecrets {
    @JsonIgnore
    abstract String cardNumber();

    @JsonIgnore
    abstract int pin();
  }

  @Test
  void whatAMixInHidesIsNotPublished() {
    for (Object mapper :
        List.of(
            new ObjectMapper().addMixIn(Payment.class, WithoutSecrets.class),
            new ObjectMapper() {
              private static final long serialVersionUID = 1;
            }.addMixIn(Payment.class, WithoutSecrets.class),
            tools.jackson.databind.json.JsonMapper.builder()
                .addMixIn(Payment.class, WithoutSecrets.class)
                .build())) {
      Codec<Object> codec = Mappers.with(mapper).of(Payment.class);

      assertThat(codec.encode(new Payment("1", "4111", 1234))).isEqualTo(json("{'id':'1'}"));
      assertThat(codec.decode(json("{'id':'1'}"))).isEqualTo(new Payment("1", null, 0));
    }
  }

  @ParameterizedTest
  @EnumSource
  void severalMappersNeedAPrimaryOne(Mappers mapper) {
    assertThatThrownBy(
            Mappers.with(mapper.create(true), mapper.create(false))::afterSingletonsInstantiated)
        .hasMessageContaining("@Primary");
  }

  record Shipment(String orderId, String carrier, int parcels) {}

  record TextInvoice(String total) {}

  @ParameterizedTest
  @EnumSource
  void peersCompareTheirTypesWhicheverMapperWrites(Mappers mapper) {
    PayloadCodecs receiver = mapper.codecs(true);
    for (PayloadCodecs sender : List.of(Mappers.with(), receiver)) {
      Shape order = Shaped.shapeOf(sender.of(Order.class), Shape.Use.WRITE);
      assertThat(order.readAs(Shaped.shapeOf(receiver.of(Order.class), Shape.Use.READ))).isNull();
      assertThat(order.readAs(Shaped.shapeOf(receiver.of(Shipment.class), Shape.Use.READ)))
          .returns(true, Difference::unrelated);
    }
    assertThat(
            Shaped.shapeOf(receiver.of(Invoice.class), Shape.Use.WRITE)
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
    PayloadCodecs codecs = mapper.codecs(true);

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
    PayloadCodecs without = Mappers.with();
    PayloadCodecs codecs = mapper.codecs(false);

    for (Object event : List.of(invoice, List.of(invoice))) {
      assertThatThrownBy(() -> without.of(event.getClass()).encode(event))
          .hasMessageContaining("field total.cents");
    }
    assertThat(codecs.of(Invoice.class).decode(codecs.of(Invoice.class).encode(invoice)))
        .hasToString("Invoice[total=1999]");
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS)
  interface Named {}

  record Loaded(int id) implements Named {}

  @ParameterizedTest
  @EnumSource
  void aClassThatTheDataNamesIsLoadedOnlyByTheApplicationsMapper(Mappers mapper) {
    Codec<Object> on = mapper.codecs(false).of(Named.class);
    Bytes event = on.encode(new Loaded(1));

    assertThat(on.decode(event)).isEqualTo(new Loaded(1));
    assertThatThrownBy(() -> Mappers.with().of(Named.class).decode(event))
        .isInstanceOf(CodecException.class);
  }

  @Test
  void theMapperAppliesToAResolverThatReturnsTheDefaults() {
    var beans = new DefaultListableBeanFactory();
    beans.registerSingleton("mapper", Mappers.JACKSON_2.create(true));
    beans.registerSingleton("resolver", CodecResolver.defaults());

    assertThat(new PayloadCodecs(beans).of(Checked.class).encode(new Checked("1")))
        .isEqualTo(json("{'order_id':'1'}"));
  }

  private static Bytes json(String text) {
    return Bytes.utf8(text.replace('\'', '"'));
  }
}
