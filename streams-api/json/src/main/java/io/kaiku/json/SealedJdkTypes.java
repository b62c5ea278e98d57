package io.kaiku.json;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.jsontype.TypeDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.type.CollectionType;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.ZoneId;
import java.util.EnumSet;
import java.util.Set;

/**
 * Reads the JDK's sealed value types in Jackson's usual form, and in that of stored events, to
 * which earlier releases have added the name of the class: {@code
 * ["ZoneRegion","Europe/Helsinki"]}.
 */
final class SealedJdkTypes extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;
  private static final Set<Class<?>> SCALARS =
      Set.of(ZoneId.class, InetAddress.class, ByteBuffer.class);

  static SimpleModule module() {
    return new SimpleModule(SealedJdkTypes.class.getName())
        .setDeserializerModifier(new SealedJdkTypes());
  }

  @Override
  public JsonDeserializer<?> modifyDeserializer(
      DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> deserializer) {
    return SCALARS.contains(bean.getBeanClass()) ? new Unwrapper(deserializer) : deserializer;
  }

  @Override
  public JsonDeserializer<?> modifyCollectionDeserializer(
      DeserializationConfig config,
      CollectionType type,
      BeanDescription bean,
      JsonDeserializer<?> deserializer) {
    return type.hasRawClass(EnumSet.class) ? new Unwrapper(deserializer) : deserializer;
  }

  private static final class Unwrapper extends DelegatingDeserializer {
    private static final long serialVersionUID = 1;

    Unwrapper(JsonDeserializer<?> delegate) {
      super(delegate);
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> delegate) {
      return new Unwrapper(delegate);
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      if (!parser.hasToken(JsonToken.START_ARRAY)) {
        return super.deserialize(parser, context);
      }
      JsonNode array = context.readTree(parser);
      boolean named =
          array.size() == 2
              && array.get(0).isTextual()
              && (!readsEnumSet() || array.get(1).isArray());
      try (JsonParser value = (named ? array.get(1) : array).traverse(parser.getCodec())) {
        value.nextToken();
        return super.deserialize(value, context);
      }
    }

    @Override
    public Object deserializeWithType(
        JsonParser parser, DeserializationContext context, TypeDeserializer types)
        throws IOException {
      return readsEnumSet()
          ? deserialize(parser, context)
          : super.deserializeWithType(parser, context, types);
    }

    private boolean readsEnumSet() {
      return handledType() == EnumSet.class;
    }
  }
}
