package io.kaiku.streams.rpc;

import com.fasterxml.jackson.core.type.TypeReference;
import com.google.protobuf.MessageLite;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.Publisher;

/**
 * How one method of a service's interface maps to a call. Each argument is a message, and the
 * elements of a stream follow them.
 *
 * @param arguments the codecs of the parameters, without a final stream
 * @param input the codec of the caller's stream, or null if the method has none
 * @param output the codec of the result, or of its elements
 */
record MethodShape(
    Method method,
    String name,
    int since,
    boolean idempotent,
    List<Codec<Object>> arguments,
    @Nullable Codec<Object> input,
    Result result,
    Codec<Object> output) {
  /** The form in which a method returns its result. */
  enum Result {
    VALUE,
    STAGE,
    STREAM
  }

  /** Returns the abstract methods of an interface by their name on the wire. */
  static Map<String, MethodShape> of(Class<?> type, ServiceRules rules) {
    if (!type.isInterface()) {
      throw new KaikuException.Misconfigured(
          "type",
          type.getName() + " is not an interface",
          "pass the interface that the class implements");
    }
    Map<String, MethodShape> shapes = new HashMap<>();
    for (Method method : type.getMethods()) {
      if (Modifier.isAbstract(method.getModifiers())) {
        MethodShape shape = of(method, rules);
        if (shapes.put(shape.name, shape) != null) {
          throw invalid(
              method,
              "has the name of another method",
              "rename one, or give it a name with @RpcMethod");
        }
      }
    }
    return Map.copyOf(shapes);
  }

  private static MethodShape of(Method method, ServiceRules rules) {
    List<Type> parameters = new ArrayList<>(List.of(method.getGenericParameterTypes()));
    Type streamed =
        !parameters.isEmpty() && isStream(rawOf(parameters.getLast()))
            ? parameters.removeLast()
            : null;
    Class<?> returned = method.getReturnType();
    Result result =
        isStream(returned)
            ? Result.STREAM
            : returned == CompletionStage.class || returned == CompletableFuture.class
                ? Result.STAGE
                : Result.VALUE;
    Type output =
        result == Result.VALUE
            ? method.getGenericReturnType()
            : elementOf(method, method.getGenericReturnType());
    RpcMethod annotation = method.getAnnotation(RpcMethod.class);
    var unused = method.trySetAccessible();
    return new MethodShape(
        method,
        ServiceHandle.checkName(
            annotation == null || annotation.name().isEmpty()
                ? method.getName()
                : annotation.name()),
        annotation == null ? 0 : annotation.since(),
        annotation != null && annotation.idempotent(),
        parameters.stream().map(parameter -> codecOf(method, parameter, rules)).toList(),
        streamed == null ? null : codecOf(method, elementOf(method, streamed), rules),
        result,
        codecOf(method, output, rules));
  }

  Declaration.Signature signature() {
    return new Declaration.Signature(
        Stream.concat(arguments.stream(), Stream.ofNullable(input)).toList(), output, since);
  }

  /** Returns an argument or a result of either publisher type as a {@link Flow.Publisher}. */
  static Flow.Publisher<?> toFlow(@Nullable Object publisher) {
    return publisher instanceof Flow.Publisher<?> flow
        ? flow
        : FlowAdapters.toFlowPublisher(
            (Publisher<?>) Objects.requireNonNull(publisher, "the publisher is null"));
  }

  /** Returns a publisher as the type that the method declares. */
  static Object fromFlow(Class<?> declared, Flow.Publisher<Object> publisher) {
    return declared == Flow.Publisher.class ? publisher : FlowAdapters.toPublisher(publisher);
  }

  private static boolean isStream(Class<?> type) {
    return type == Flow.Publisher.class || type == Publisher.class;
  }

  private static Class<?> rawOf(Type type) {
    return type instanceof ParameterizedType generic
        ? rawOf(generic.getRawType())
        : type instanceof Class<?> plain ? plain : Object.class;
  }

  private static Type elementOf(Method method, Type container) {
    if (!(container instanceof ParameterizedType generic)) {
      throw invalid(method, "uses a raw " + container.getTypeName(), "give it a type argument");
    }
    Type element = generic.getActualTypeArguments()[0];
    return element instanceof WildcardType wildcard ? wildcard.getUpperBounds()[0] : element;
  }

  @SuppressWarnings("unchecked") // Reflection passes each codec only values of its type.
  private static Codec<Object> codecOf(Method method, Type type, ServiceRules rules) {
    Class<?> raw = rawOf(type);
    if (JavaTypes.hasVariable(type)) {
      throw invalid(
          method,
          "uses the type variable in " + type.getTypeName(),
          "declare it with concrete types");
    }
    if (Stream.of(Flow.Publisher.class, Publisher.class, CompletionStage.class, Future.class)
        .anyMatch(each -> each.isAssignableFrom(raw))) {
      throw invalid(
          method,
          "cannot have " + type.getTypeName() + " in that place",
          "declare a Flow.Publisher or an org.reactivestreams.Publisher as the result or the last"
              + " parameter, or a CompletionStage as the result");
    }
    Codec<?> custom = raw == void.class || raw == Void.class ? null : rules.codecs.apply(type);
    Codec<?> codec =
        custom != null
            ? custom
            : raw == Bytes.class
                ? Codec.bytes()
                : MessageLite.class.isAssignableFrom(raw)
                    ? Codec.protobuf(raw.asSubclass(MessageLite.class))
                    : new DefaultCodec(type, raw);
    return (Codec<Object>) codec;
  }

  private static KaikuException invalid(Method method, String problem, String remedy) {
    return new KaikuException.Misconfigured(
        "type",
        method.getDeclaringClass().getSimpleName() + "." + method.getName() + " " + problem,
        remedy);
  }

  /**
   * Encodes {@code byte[]} as it is, null and {@code void} as an empty message, and all else as
   * JSON.
   */
  @SuppressWarnings("NullAway") // Arguments and results may be null, unlike events.
  private static final class DefaultCodec implements Codec<Object>, Shaped {
    private final Class<?> raw;
    private final Codec<Object> json;

    DefaultCodec(Type type, Class<?> raw) {
      this.raw = raw;
      this.json =
          Codec.json(
              new TypeReference<Object>() {
                @Override
                public Type getType() {
                  return type;
                }
              });
    }

    private boolean isVoid() {
      return raw == void.class || raw == Void.class;
    }

    @Override
    public Shape shape(Shape.Use use) {
      return isVoid() ? Shape.ANY : Shaped.shapeOf(json, use);
    }

    @Override
    public String contentType() {
      return raw == byte[].class || isVoid() ? ContentTypes.BYTES : json.contentType();
    }

    @Override
    public Bytes encode(@Nullable Object value) {
      return raw == byte[].class
          ? Bytes.copyOf((byte[]) Objects.requireNonNull(value, "a byte[] must not be null"))
          : value == null ? Bytes.EMPTY : json.encode(value);
    }

    @Override
    public @Nullable Object decode(Bytes bytes) {
      if (raw == byte[].class) {
        return bytes.toArray();
      }
      return isVoid() || (bytes.isEmpty() && !raw.isPrimitive()) ? null : json.decode(bytes);
    }
  }
}
