package io.kaiku.json;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.deser.Deserializers;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.Serializers;
import com.fasterxml.jackson.databind.ser.std.RawSerializer;
import java.io.IOException;
import java.lang.reflect.Method;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Lets Jackson 2 write and read the {@code JsonNode} of Jackson 3, which it would otherwise treat
 * as a bean without content. It uses reflection, because this module does not depend on Jackson 3.
 */
final class Jackson3Trees extends SimpleModule {
  private static final long serialVersionUID = 1;

  Jackson3Trees() {
    super(Jackson3Trees.class.getName());
  }

  static boolean isTree(Class<?> type) {
    return type.getName().equals("tools.jackson.databind.JsonNode")
        || (type.getSuperclass() != null && isTree(type.getSuperclass()));
  }

  @Override
  public void setupModule(SetupContext context) {
    context.addSerializers(
        new Serializers.Base() {
          @Override
          public @Nullable JsonSerializer<?> findSerializer(
              SerializationConfig config, JavaType type, BeanDescription bean) {
            // The string form of a node is its JSON.
            return isTree(type.getRawClass()) ? new RawSerializer<>(type.getRawClass()) : null;
          }
        });
    context.addDeserializers(
        new Deserializers.Base() {
          @Override
          public @Nullable JsonDeserializer<?> findBeanDeserializer(
              JavaType type, DeserializationConfig config, BeanDescription bean) {
            return isTree(type.getRawClass()) ? new TreeDeserializer(type.getRawClass()) : null;
          }
        });
  }

  private static final class TreeDeserializer extends JsonDeserializer<Object> {
    private final Class<?> type;
    private final Object mapper;
    private final Method readValue;

    TreeDeserializer(Class<?> type) {
      this.type = type;
      try {
        Class<?> mapperType =
            Class.forName("tools.jackson.databind.json.JsonMapper", true, type.getClassLoader());
        this.mapper = mapperType.getMethod("shared").invoke(null);
        this.readValue = mapperType.getMethod("readValue", String.class, Class.class);
      } catch (ReflectiveOperationException e) {
        throw new IllegalArgumentException("Jackson 3 cannot be loaded: " + e, e);
      }
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      JsonNode tree = context.readTree(parser);
      requireDoubles(tree);
      return parse(tree.toString(), context);
    }

    /** The shared mapper of Jackson 3 reads each fraction as a double. */
    private static void requireDoubles(JsonNode tree) {
      if (tree.isBigDecimal()) {
        ExactScalars.checkDouble(tree.asText(), tree.doubleValue());
      }
      tree.forEach(TreeDeserializer::requireDoubles);
    }

    @Override
    public Object getNullValue(DeserializationContext context) throws JsonMappingException {
      return parse("null", context);
    }

    @Override
    public @Nullable Object getAbsentValue(DeserializationContext context) {
      return null;
    }

    private Object parse(String json, DeserializationContext context) throws JsonMappingException {
      try {
        return readValue.invoke(mapper, json, type);
      } catch (ReflectiveOperationException e) {
        throw JsonMappingException.from(
            context, JsonErrors.describe(Objects.requireNonNullElse(e.getCause(), e)), e);
      }
    }
  }
}
