package io.kaiku.spring;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.Subtype;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.BeanSerializer;
import tools.jackson.databind.ser.UnrolledBeanSerializer;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.util.NameTransformer;

/**
 * Makes Jackson 3 write the name of a subtype where its declared type is erased, as in a raw list.
 */
final class Jackson3ErasedSubtypes extends ValueSerializerModifier {
  private static final long serialVersionUID = 1;

  static SimpleModule module() {
    return new SimpleModule(Jackson3ErasedSubtypes.class.getName())
        .setSerializerModifier(new Jackson3ErasedSubtypes());
  }

  @Override
  public ValueSerializer<?> modifySerializer(
      SerializationConfig config, BeanDescription.Supplier bean, ValueSerializer<?> serializer) {
    Subtype subtype =
        Subtype.of(bean.getBeanClass(), bean.getClassInfo().hasAnnotation(JsonTypeInfo.class));
    return subtype == null ? serializer : new Namer(serializer, subtype, null);
  }

  private static final class Namer extends ValueSerializer<Object> {
    private final ValueSerializer<Object> delegate;
    private final Subtype subtype;
    private final @Nullable TypeSerializer types;

    @SuppressWarnings("unchecked") // Jackson passes a serialiser only values of its type.
    Namer(ValueSerializer<?> delegate, Subtype subtype, @Nullable TypeSerializer types) {
      this.delegate = (ValueSerializer<Object>) delegate;
      this.subtype = subtype;
      this.types = types;
    }

    @Override
    public ValueSerializer<?> createContextual(
        SerializationContext context, @Nullable BeanProperty property) {
      ValueSerializer<?> contextual = context.handleSecondaryContextualization(delegate, property);
      return property == null
              || (property.getMember() != null
                  && JavaTypes.hasVariableType(property.getMember().getMember()))
          ? new Namer(
              contextual,
              subtype,
              context.findTypeSerializer(context.constructType(subtype.base())))
          : contextual;
    }

    @Override
    public void serialize(Object value, JsonGenerator out, SerializationContext context) {
      if (types != null
          && subtype.canBeNamed(
              delegate instanceof BeanSerializer || delegate instanceof UnrolledBeanSerializer)) {
        delegate.serializeWithType(value, out, context, types);
      } else {
        delegate.serialize(value, out, context);
      }
    }

    @Override
    public void serializeWithType(
        Object value, JsonGenerator out, SerializationContext context, TypeSerializer declared) {
      delegate.serializeWithType(value, out, context, declared);
    }

    @Override
    public void resolve(SerializationContext context) {
      delegate.resolve(context);
    }

    @Override
    public ValueSerializer<Object> unwrappingSerializer(NameTransformer names) {
      return delegate.unwrappingSerializer(names);
    }

    @Override
    public boolean isEmpty(SerializationContext context, Object value) {
      return delegate.isEmpty(context, value);
    }

    @Override
    public boolean usesObjectId() {
      return delegate.usesObjectId();
    }
  }
}
