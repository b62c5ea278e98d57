package io.kaiku.json;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.ResolvableSerializer;
import com.fasterxml.jackson.databind.util.NameTransformer;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The base of serialisers that add a step to another one, and keep all its other behaviour. */
abstract class ForwardingSerializer extends JsonSerializer<Object>
    implements ContextualSerializer, ResolvableSerializer {
  final JsonSerializer<Object> delegate;

  @SuppressWarnings("unchecked") // Jackson passes a serialiser only values of its type.
  ForwardingSerializer(JsonSerializer<?> delegate) {
    this.delegate = (JsonSerializer<Object>) delegate;
  }

  @Override
  public abstract JsonSerializer<Object> replaceDelegatee(JsonSerializer<?> replacement);

  @Override
  public JsonSerializer<?> getDelegatee() {
    return delegate;
  }

  @Override
  public void serializeWithType(
      Object value, JsonGenerator out, SerializerProvider provider, TypeSerializer types)
      throws IOException {
    delegate.serializeWithType(value, out, provider, types);
  }

  @Override
  public void resolve(SerializerProvider provider) throws JsonMappingException {
    if (delegate instanceof ResolvableSerializer resolvable) {
      resolvable.resolve(provider);
    }
  }

  @Override
  public JsonSerializer<?> createContextual(
      SerializerProvider provider, @Nullable BeanProperty property) throws JsonMappingException {
    return replaceDelegatee(provider.handleSecondaryContextualization(delegate, property));
  }

  @Override
  public JsonSerializer<Object> unwrappingSerializer(NameTransformer names) {
    return delegate.unwrappingSerializer(names);
  }

  @Override
  public boolean isEmpty(SerializerProvider provider, Object value) {
    return delegate.isEmpty(provider, value);
  }

  @Override
  public boolean usesObjectId() {
    return delegate.usesObjectId();
  }

  @Override
  public Class<Object> handledType() {
    return delegate.handledType();
  }
}
