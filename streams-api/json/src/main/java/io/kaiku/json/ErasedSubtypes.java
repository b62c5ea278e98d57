package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.jsontype.TypeIdResolver;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Writes the name of a subtype where its declared type is erased. Jackson derives type information
 * from declared types, so it would omit the names of the elements of a raw list.
 */
final class ErasedSubtypes extends BeanSerializerModifier {
  private static final long serialVersionUID = 1;

  static SimpleModule module() {
    return new SimpleModule(ErasedSubtypes.class.getName())
        .setSerializerModifier(new ErasedSubtypes());
  }

  @Override
  public JsonSerializer<?> modifySerializer(
      SerializationConfig config, BeanDescription bean, JsonSerializer<?> serializer) {
    Subtype subtype =
        Subtype.of(bean.getBeanClass(), bean.getClassAnnotations().has(JsonTypeInfo.class));
    return subtype == null ? serializer : new Namer(serializer, subtype, null);
  }

  private static final class Namer extends ForwardingSerializer {
    private final Subtype subtype;
    private final @Nullable TypeSerializer types;
    private final boolean isObject;

    Namer(JsonSerializer<?> delegate, Subtype subtype, @Nullable TypeSerializer types) {
      super(delegate);
      this.subtype = subtype;
      this.types = types;
      this.isObject =
          delegate instanceof BeanSerializer || delegate.getDelegatee() instanceof BeanSerializer;
    }

    @Override
    public JsonSerializer<Object> replaceDelegatee(JsonSerializer<?> replacement) {
      return new Namer(replacement, subtype, types);
    }

    @Override
    public JsonSerializer<?> createContextual(
        SerializerProvider provider, @Nullable BeanProperty property) throws JsonMappingException {
      JsonSerializer<?> contextual = provider.handleSecondaryContextualization(delegate, property);
      return property == null
              || (property.getMember() != null
                  && JavaTypes.hasVariableType(property.getMember().getMember()))
          ? new Namer(
              contextual,
              subtype,
              provider.findTypeSerializer(provider.constructType(subtype.base())))
          : contextual;
    }

    @Override
    public void serialize(Object value, JsonGenerator out, SerializerProvider provider)
        throws IOException {
      if (types != null && subtype.canBeNamed(isObject)) {
        delegate.serializeWithType(value, out, provider, types);
      } else {
        delegate.serialize(value, out, provider);
      }
    }
  }

  /** Resolves the values that were written where their declared type was erased. */
  static final class Resolver extends DeserializationProblemHandler {
    /** Lets a subtype be read by the name that its sealed type gives it. */
    @Override
    public @Nullable JavaType handleUnknownTypeId(
        DeserializationContext context,
        JavaType base,
        String name,
        TypeIdResolver names,
        String message) {
      return base.isConcrete() && SealedTypes.nameOf(base.getRawClass()).equals(name) ? base : null;
    }

    /** Finds the enum of a constant that has no type name. */
    @Override
    public @Nullable JavaType handleMissingTypeId(
        DeserializationContext context, JavaType base, TypeIdResolver names, String message)
        throws IOException {
      JsonParser parser = context.getParser();
      Class<?> found =
          parser.hasToken(JsonToken.VALUE_STRING)
              ? SealedTypes.enumWith(base.getRawClass(), parser.getText())
              : null;
      return found == null ? null : context.constructType(found);
    }
  }
}
