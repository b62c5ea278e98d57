package io.kaiku.spring;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.io.IOException;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

/** An application's mapper of each Jackson version, with a module for {@link Money}. */
enum Mappers {
  JACKSON_2 {
    @Override
    Object create(boolean snakeCase) {
      return JsonMapper.builder()
          .findAndAddModules()
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
          .propertyNamingStrategy(snakeCase ? PropertyNamingStrategies.SNAKE_CASE : null)
          .addModule(
              new SimpleModule()
                  .addSerializer(Money.class, ToStringSerializer.instance)
                  .addDeserializer(
                      Money.class,
                      new JsonDeserializer<>() {
                        @Override
                        public Money deserialize(JsonParser parser, DeserializationContext context)
                            throws IOException {
                          return Money.parse(parser.getText());
                        }
                      }))
          .build();
    }
  },
  JACKSON_3 {
    @Override
    Object create(boolean snakeCase) {
      return tools.jackson.databind.json.JsonMapper.builder()
          .propertyNamingStrategy(
              snakeCase ? tools.jackson.databind.PropertyNamingStrategies.SNAKE_CASE : null)
          .addModule(
              new tools.jackson.databind.module.SimpleModule()
                  .addSerializer(
                      Money.class, tools.jackson.databind.ser.std.ToStringSerializer.instance)
                  .addDeserializer(
                      Money.class,
                      new tools.jackson.databind.ValueDeserializer<>() {
                        @Override
                        public Money deserialize(
                            tools.jackson.core.JsonParser parser,
                            tools.jackson.databind.DeserializationContext context) {
                          return Money.parse(parser.getString());
                        }
                      }))
          .build();
    }
  };

  abstract Object create(boolean snakeCase);

  PayloadCodecs codecs(boolean snakeCase) {
    return with(create(snakeCase));
  }

  /** Returns the codecs of an application with these mapper beans. Without any, Kaiku's writes. */
  static PayloadCodecs with(Object... mappers) {
    var beans = new DefaultListableBeanFactory();
    for (int i = 0; i < mappers.length; i++) {
      beans.registerSingleton("mapper" + i, mappers[i]);
    }
    return new PayloadCodecs(beans);
  }

  /** A class whose getters do not reveal its state, and which has no {@code equals}. */
  static final class Money {
    private long cents;

    static Money parse(String text) {
      var money = new Money();
      money.cents = Long.parseLong(text);
      return money;
    }

    public boolean isZero() {
      return cents == 0;
    }

    @Override
    public String toString() {
      return Long.toString(cents);
    }
  }
}
