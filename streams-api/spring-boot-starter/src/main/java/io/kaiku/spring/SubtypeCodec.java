package io.kaiku.spring;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.kaiku.json.JsonErrors;
import io.kaiku.json.SealedTypes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.ResolvableType;

/**
 * The codec of a listener that takes one subtype. It decodes the events of other subtypes as a
 * placeholder, which the listener skips, even if this application cannot read them.
 */
final class SubtypeCodec implements Codec<Object> {
  private static final Logger LOG = LoggerFactory.getLogger(SubtypeCodec.class);
  private static final Object OTHER_SUBTYPE = new Object();
  private static final int MAX_REPORTED = 16;
  private static final int MAX_NAME_CHARS = 100;

  /** How both Jackson versions report the name of an event's own type, rather than of a field's. */
  private static final Pattern UNKNOWN_NAME =
      Pattern.compile("Could not resolve type id '([^']*)' as a subtype");

  private final Codec<Object> delegate;
  private final String topic;
  private final Class<?> wanted;
  private final Set<String> siblings;
  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  /** Whether the delegate reads the subtype alone, and so does not check the name. */
  private final boolean ignoresName;

  private SubtypeCodec(Codec<Object> delegate, String topic, Class<?> wanted, boolean ignoresName) {
    this.delegate = delegate;
    this.topic = topic;
    this.wanted = wanted;
    this.siblings = SealedTypes.siblingsOf(wanted);
    this.ignoresName = ignoresName;
  }

  /** Returns the codec of a listener, which is the given one unless it takes a subtype in JSON. */
  static Codec<Object> of(Codec<Object> codec, String topic, Type type) {
    Class<?> wanted = ResolvableType.forType(type).toClass();
    Class<?> root = SealedTypes.rootOf(wanted);
    boolean annotated =
        root.isAnnotationPresent(JsonTypeInfo.class)
            || root.isAnnotationPresent(JsonSubTypes.class);
    return root != wanted && "application/json".equals(codec.contentType())
        ? new SubtypeCodec(codec, topic, wanted, !(type instanceof Class) && !annotated)
        : codec;
  }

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
    String name = SealedTypes.nameIn(bytes);
    if (siblings.contains(name) || (ignoresName && skipsUnknown(name))) {
      return OTHER_SUBTYPE;
    }
    try {
      return delegate.decode(bytes);
    } catch (CodecException e) {
      Matcher unknown =
          UNKNOWN_NAME.matcher(JsonErrors.describe(Objects.requireNonNullElse(e.getCause(), e)));
      if (unknown.lookingAt() && skipsUnknown(unknown.group(1))) {
        return OTHER_SUBTYPE;
      }
      throw e;
    }
  }

  /**
   * Returns whether to skip an event with an unknown type name. This is safe only if the listener's
   * type is final or an enum, because the name could otherwise be a new subtype of that type.
   */
  private boolean skipsUnknown(String name) {
    String own = SealedTypes.nameOf(wanted);
    if (!(Modifier.isFinal(wanted.getModifiers()) || wanted.isEnum())
        || name.isEmpty()
        || name.equals(own)
        || name.endsWith("$" + own)
        || name.endsWith("." + own)) {
      return false;
    }
    String shown = JsonErrors.shorten(name, MAX_NAME_CHARS);
    if (reported.size() < MAX_REPORTED && reported.add(shown)) {
      LOG.info("a listener for {} skips the unknown subtype {} on topic {}", own, shown, topic);
    }
    return true;
  }
}
