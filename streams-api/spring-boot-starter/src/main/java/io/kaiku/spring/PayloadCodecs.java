package io.kaiku.spring;

import com.google.protobuf.MessageLite;
import io.kaiku.json.SealedTypes;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.ServiceRules;
import java.lang.reflect.Type;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.core.ResolvableType;
import org.springframework.util.function.SingletonSupplier;

/** Chooses the codecs of the template, the outbox and the annotated handlers. Thread-safe. */
final class PayloadCodecs implements SmartInitializingSingleton {
  // These beans are looked up late, because they may depend on the template.
  private final SingletonSupplier<CodecResolver> resolver;
  private final SingletonSupplier<ApplicationJson> json;

  PayloadCodecs(ListableBeanFactory beans) {
    this.resolver =
        SingletonSupplier.of(
            () ->
                beans.getBeanProvider(CodecResolver.class).getIfAvailable(CodecResolver::defaults));
    this.json = SingletonSupplier.of(() -> new ApplicationJson(beans));
  }

  @Override
  public void afterSingletonsInstantiated() {
    resolver.obtain();
    json.obtain();
  }

  /** Returns the default resolver with the application's mapper. */
  CodecResolver defaults() {
    return type -> configure(CodecResolver.defaults().codecOf(type));
  }

  /**
   * Returns the codec of an event. A subtype uses the codec of its sealed root type, which writes
   * the subtype's name into the JSON.
   */
  @SuppressWarnings("unchecked") // It is given only values of its type.
  Codec<Object> of(Type type) {
    return (Codec<Object>)
        configure(
            resolver
                .obtain()
                .codecOf(type instanceof Class<?> plain ? SealedTypes.rootOf(plain) : type));
  }

  /** Returns the codec of a request, a response or a plain event. */
  Codec<Object> selfDescribing(Type type) {
    return ByteArrayCodec.selfDescribing(of(type));
  }

  /** Returns rules that replace the JSON codec of an RPC service, and none of its other codecs. */
  ServiceRules serviceRules() {
    return ServiceRules.open()
        .withCodecs(
            type -> {
              Class<?> raw = ResolvableType.forType(type).toClass();
              return raw.isPrimitive()
                      || raw == byte[].class
                      || raw == Bytes.class
                      || MessageLite.class.isAssignableFrom(raw)
                  ? null
                  : new RpcJson(SingletonSupplier.of(() -> json.obtain().codecOf(type)));
            });
  }

  private Codec<?> configure(Codec<?> codec) {
    if (codec instanceof DefaultJson unconfigured) {
      return unconfigured.type == byte[].class
          ? ByteArrayCodec.INSTANCE
          : json.obtain().codecOf(unconfigured.type);
    }
    return codec;
  }

  /**
   * The JSON codec of {@link CodecResolver#defaults}. It keeps its type, so that the application's
   * mapper is also used if an application's resolver returns it.
   */
  record DefaultJson(Type type, Codec<Object> delegate) implements Codec<Object> {
    @Override
    public String contentType() {
      return delegate.contentType();
    }

    @Override
    public Bytes encode(Object event) {
      return delegate.encode(event);
    }

    @Override
    public Object decode(Bytes bytes) {
      return delegate.decode(bytes);
    }
  }

  /** Encodes null as an empty message. It is lazy, because a client may exist before the mapper. */
  @SuppressWarnings("NullAway") // Arguments and results may be null, unlike events.
  private record RpcJson(SingletonSupplier<Codec<Object>> delegate)
      implements Codec<Object>, Shaped {
    @Override
    public Shape shape(Shape.Use use) {
      return Shaped.shapeOf(delegate.obtain(), use);
    }

    @Override
    public String contentType() {
      return "application/json";
    }

    @Override
    public Bytes encode(@Nullable Object value) {
      return value == null ? Bytes.EMPTY : delegate.obtain().encode(value);
    }

    @Override
    public @Nullable Object decode(Bytes bytes) {
      return bytes.isEmpty() ? null : delegate.obtain().decode(bytes);
    }
  }
}
