package io.kaiku.json;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads back what Kaiku's mapper writes for the {@link LossyClasses}, at any depth of an event.
 * Other classes keep their serialisers, so they cost nothing.
 *
 * <p>If a value changes although the application's mapper would preserve it, writing fails. If no
 * mapper preserves it, or its class lacks only a creator, a warning is logged once, because
 * subscribers may read it as another class.
 */
final class ReadBackCheck extends BeanSerializerModifier {
  private static final long serialVersionUID = 1;
  private static final Logger LOG = LoggerFactory.getLogger(ReadBackCheck.class);

  /** The number of values of a class that are checked if a check can only warn. */
  private static final int SAMPLES = 100;

  private final transient @Nullable JsonMapping application;

  ReadBackCheck(@Nullable JsonMapping application) {
    this.application = application;
  }

  @Override
  public JsonSerializer<?> modifySerializer(
      SerializationConfig config, BeanDescription bean, JsonSerializer<?> serializer) {
    JsonSerializer<?> inner =
        serializer instanceof ForwardingSerializer outer ? outer.delegate : serializer;
    if (!(inner instanceof BeanSerializer)) {
      return serializer;
    }
    Optional<Class<?>> ancestor = LossyClasses.openAncestorOf(bean.getBeanClass());
    return ancestor.isPresent() || LossyClasses.mayLoseContent(bean, inner)
        ? new Checker(
            serializer,
            new ClassCheck(
                ancestor.orElse(bean.getBeanClass()), LossyClasses.isWriteOnly(bean, inner)))
        : serializer;
  }

  /** Checks the values of one class. Thread-safe. */
  private final class ClassCheck {
    private final Class<?> type;
    private final boolean writeOnly;
    private final JsonMapping.Writer<Object> writer;
    private final JsonMapping.Reader<Object> reader;
    private final AtomicInteger remaining = new AtomicInteger(SAMPLES);

    ClassCheck(Class<?> type, boolean writeOnly) {
      JsonMapping own = Jackson2Mapping.UNCHECKED;
      this.type = type;
      this.writeOnly = writeOnly;
      this.writer = own.writer(type);
      this.reader =
          application == null
              ? json -> own.reader(type).read(json)
              : new BestFitReader(type, own, application);
    }

    void check(Object value, SerializerProvider provider) throws JsonMappingException {
      if (remaining.get() <= 0) {
        return;
      }
      String problem = problemOf(value, writer, reader);
      if (problem == null) {
        if (application == null) {
          remaining.decrementAndGet();
        }
      } else if (isPreservedByApplication(value)) {
        String message =
            "only the application's mapper preserves "
                + type.getName()
                + ", so set kaiku.bus.codecs.application-mapper=true; with Kaiku's mapper, "
                + problem;
        if (!writeOnly) {
          throw JsonMappingException.from(provider, message);
        }
        if (remaining.getAndSet(0) > 0) {
          LOG.warn("subscribers must declare another class: {}", message);
        }
      } else if (remaining.getAndSet(0) > 0) {
        LOG.warn(
            "{} is published as JSON, but {}; unless its subscribers declare another class, add"
                + " Jackson annotations or use a mapper that supports it",
            value.getClass().getName(),
            problem);
      }
    }

    private boolean isPreservedByApplication(Object value) {
      JsonMapping mapping = application;
      return mapping != null
          && problemOf(
                  value,
                  each -> mapping.writer(type).write(each),
                  json -> mapping.reader(type).read(json))
              == null;
    }

    /** Returns why a value does not survive a round trip, or null if it does. */
    private @Nullable String problemOf(
        Object value, JsonMapping.Writer<Object> out, JsonMapping.Reader<Object> in) {
      try {
        Bytes json = Bytes.wrap(out.write(value));
        Object copy = Objects.requireNonNull(in.read(json), "the result is null");
        if (value.equals(copy)) {
          return null;
        }
        // equals decides nothing if it compares identities, or if type arguments were erased.
        boolean comparable = !JavaTypes.isGeneric(type) && copy.equals(in.read(json));
        return !comparable && hasSameContent(value, copy)
            ? null
            : "it is read back as a different value";
      } catch (IOException | RuntimeException | StackOverflowError e) {
        // The stack overflows in the equals method of a cyclic value.
        return "it cannot be read back: " + JsonErrors.describe(e);
      }
    }

    /**
     * Compares the JSON of a value and its copy. If the value's own JSON changes between two
     * writes, as when a getter reads the clock, no loss is assumed.
     */
    private boolean hasSameContent(Object value, Object copy) throws IOException {
      Object content = contentOf(value);
      return content.equals(contentOf(copy)) || !content.equals(contentOf(value));
    }

    private Object contentOf(Object value) throws IOException {
      byte[] json = (application == null ? writer : application.writer(type)).write(value);
      return unordered(Jackson2Mapping.DEFAULT_MAPPER.readTree(json));
    }
  }

  /** Converts arrays to multisets, because a set that is read back can have another order. */
  private static Object unordered(JsonNode node) {
    Map<Object, Integer> members = new HashMap<>();
    if (node.isArray()) {
      node.forEach(element -> members.merge(unordered(element), 1, Integer::sum));
    }
    node.properties()
        .forEach(
            property -> members.put(List.of(property.getKey(), unordered(property.getValue())), 1));
    return node.isContainerNode() ? members : node;
  }

  /** Checks a value after writing it, because a getter may return an iterator only once. */
  private static final class Checker extends ForwardingSerializer {
    private final ClassCheck values;

    Checker(JsonSerializer<?> delegate, ClassCheck values) {
      super(delegate);
      this.values = values;
    }

    @Override
    public JsonSerializer<Object> replaceDelegatee(JsonSerializer<?> replacement) {
      return new Checker(replacement, values);
    }

    @Override
    public void serialize(Object value, JsonGenerator out, SerializerProvider provider)
        throws IOException {
      delegate.serialize(value, out, provider);
      values.check(value, provider);
    }

    @Override
    public void serializeWithType(
        Object value, JsonGenerator out, SerializerProvider provider, TypeSerializer types)
        throws IOException {
      super.serializeWithType(value, out, provider, types);
      values.check(value, provider);
    }
  }
}
