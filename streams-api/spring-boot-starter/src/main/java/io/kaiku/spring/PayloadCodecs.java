package io.kaiku.spring;

import io.kaiku.streams.codec.Codec;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;

/** Chooses the codecs of the template, the outbox and the annotated handlers. */
final class PayloadCodecs {
  private final ListableBeanFactory beans;

  PayloadCodecs(ListableBeanFactory beans, KaikuProperties.Codecs properties) {
    this.beans = beans;
  }

  CodecResolver defaults() {
    return CodecResolver.defaults();
  }

  @SuppressWarnings("unchecked") // It is given only values of its type.
  Codec<Object> of(Type type) {
CodecResolver codecs = beans.getBeanProvider(CodecResolver.class).getIfAvailable(this::defaults);
    return (Codec<Object>) codecs.codecOf(type instanceof Class<?> plain ? rootOf(plain) : type);
  }

  /**
   * Returns the application's outermost sealed supertype, because its JSON names the subtype for
   * the listeners.
   */
  private static Class<?> rootOf(Class<?> type) {
    return Stream.concat(
            Stream.ofNullable(type.getSuperclass()), Arrays.stream(type.getInterfaces()))
        .filter(parent -> parent.isSealed() && !parent.getName().startsWith("java."))
        .findFirst()
        .<Class<?>>map(PayloadCodecs::rootOf)
        .orElse(type);
  }
}
