package io.kaiku.streams.codec;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Registration;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.KryoBufferOverflowException;
import com.esotericsoftware.kryo.io.Output;
import com.esotericsoftware.kryo.util.DefaultClassResolver;
import com.esotericsoftware.kryo.util.Pool;
import io.kaiku.json.ChangedValueException;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.JsonErrors;
import io.kaiku.json.LosslessTypes;
import io.kaiku.json.ReadBackCheck;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.internal.KryoVersion;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A codec that uses Kryo, for services that trust each other.
 *
 * <p>Only registered classes are instantiated. Their IDs follow the order of registration, so every
 * service must register the same classes in the same order. An event is unreadable if its sender's
 * classes, fields or enum constants differ, unless one side has only appended classes:
 *
 * <pre>{@code
 * Codec<Order> codec = Codec.kryo(Order.class).register(Order.class, ArrayList.class).build();
 * }</pre>
 *
 * <p>The codec rejects object graphs with cycles or more than {@value #MAX_DEPTH} levels, events
 * larger than {@link Builder#maxBytes}, and events whose arrays, strings and collections together
 * declare more elements than the event has bytes. Encoding fails for a value that would not be read
 * back unchanged. The codec is thread-safe.
 *
 * @param <T> the event type
 */
public final class KryoCodec<T> implements Codec<T> {
  /** The maximum nesting depth of an event. */
  public static final int MAX_DEPTH = 64;

  private static final ReadBackCheck READ_BACK = ReadBackCheck.ofFields();
  private static final int INITIAL_BUFFER_BYTES = 256;
  private static final int MAX_REASON_CHARS = 300;

  /** The version of each prefix of the classes. {@code KryoLayout} reads it. */
  final List<KryoVersion> versions;

  private final Class<T> type;
  private final int maxBytes;
  private final String contentType;
  private final boolean lossless;

  /**
   * The idle Kryo instances. An instance that has thrown is not returned to the pool, because it
   * would retain its stack of generic types for ever.
   */
  private final Pool<Kryo> pool;

  private KryoCodec(Builder<T> builder) {
    type = builder.type;
    maxBytes = builder.maxBytes;
    var registered = List.copyOf(builder.registered);
    versions =
        IntStream.rangeClosed(1, registered.size())
            .mapToObj(count -> KryoVersion.of(type, registered.subList(0, count)))
            .toList();
    contentType = Objects.requireNonNull(versions.getLast().contentType());
    lossless = LosslessTypes.inKryo(type);
    pool =
        new Pool<>(true, true, 2 * Runtime.getRuntime().availableProcessors()) {
          @Override
          protected Kryo create() {
            return newKryo(registered);
          }
        };
  }

  /**
   * A builder for a {@link KryoCodec}, created by {@link Codec#kryo}. Not thread-safe.
   *
   * @param <T> the event type
   */
  public static final class Builder<T> {
    private final Class<T> type;
    private final Set<Class<?>> registered = new LinkedHashSet<>();
    private int maxBytes = 1 << 20;

    Builder(Class<T> type) {
      this.type = type;
      try {
        Class.forName("com.esotericsoftware.kryo.Kryo", false, Builder.class.getClassLoader());
      } catch (ClassNotFoundException absent) {
        throw new IllegalStateException(
            "Codec.kryo needs an optional library that is not on the class path: add the dependency"
                + " com.esotericsoftware:kryo:5.7.1",
            absent);
      }
    }

    /** Registers classes in the given order. The event class itself must be registered too. */
    public Builder<T> register(Class<?>... classes) {
      registered.addAll(List.of(classes));
      return this;
    }

    /**
     * Sets the maximum size of an encoded event. The default is 1 MiB. The limit of the topic or
     * the service also applies, which for a topic is 1,020 KiB by default.
     *
     * @throws IllegalArgumentException if {@code bytes} is not positive
     */
    public Builder<T> maxBytes(int bytes) {
      if (bytes < 1) {
        throw new IllegalArgumentException("maxBytes must be at least 1, not " + bytes);
      }
      maxBytes = bytes;
      return this;
    }

    /**
     * Creates the codec.
     *
     * @throws IllegalArgumentException if the event class is not registered
     */
    public KryoCodec<T> build() {
      if (!registered.contains(type)) {
        throw new IllegalArgumentException(
            "the event class " + type.getName() + " is not registered; pass it to register()");
      }
      return new KryoCodec<>(this);
    }
  }

  @Override
  public String contentType() {
    return contentType;
  }

  @Override
  public Bytes encode(T event) {
    if (!JavaTypes.isJdk(type) && !type.isEnum() && event.getClass() != type) {
      throw new CodecException(
          "Kryo would write a "
              + event.getClass().getName()
              + " without its class, and read it as "
              + type.getName()
              + "; put it into a field of the event class");
    }
    var kryo = pool.obtain();
    try {
      var output = new Output(Math.min(INITIAL_BUFFER_BYTES, maxBytes), maxBytes);
      kryo.writeObject(output, event);
      pool.free(kryo);
      Bytes encoded = Bytes.wrap(output.toBytes());
      if (!lossless) {
        READ_BACK.check(event, encoded, this::decode);
      }
      return encoded;
    } catch (ChangedValueException e) {
      throw new CodecException(type.getName() + " cannot be written by Kryo: " + e.getMessage(), e);
    } catch (KryoException | IllegalArgumentException e) {
      throw new CodecException(type.getName() + " cannot be written by Kryo: " + reasonOf(e), e);
    }
  }

  @Override
  public T decode(Bytes bytes) {
    if (bytes.size() > maxBytes) {
      throw new CodecException(
          "the event has "
              + bytes.size()
              + " bytes, but maxBytes is "
              + maxBytes
              + " in the receiver's codec");
    }
    var kryo = pool.obtain();
    try {
      var input = new BoundedKryoInput(bytes);
      T event = kryo.readObject(input, type);
      if (!input.end()) {
        throw new CodecException("the event has trailing bytes");
      }
      pool.free(kryo);
      return event;
    } catch (CodecException e) {
      throw e;
    } catch (RuntimeException e) {
      // Malformed input can make a serializer throw any exception.
      throw new CodecException(
          "Kryo cannot read the event as " + type.getName() + ": " + reasonOf(e), e);
    }
  }

  /** Returns the innermost cause in one bounded line, because it can quote untrusted input. */
  private String reasonOf(RuntimeException failure) {
    Throwable cause = failure;
    while (cause instanceof KryoException && cause.getCause() != null) {
      cause = cause.getCause();
    }
    if (cause instanceof KryoBufferOverflowException) {
      return "it is larger than the codec's maxBytes, which is " + maxBytes;
    }
    // Further lines have a trace, and advice for Kryo's own API.
    String reason =
        JsonErrors.shorten(Causes.describe(cause).lines().findFirst().orElse(""), MAX_REASON_CHARS);
    return reason.startsWith("Max depth exceeded")
        ? "it has a cycle, or more than " + MAX_DEPTH + " levels"
        : reason;
  }

  private static Kryo newKryo(List<Class<?>> registered) {
    var kryo = new Kryo(new UncountedClassResolver(), null);
    kryo.setRegistrationRequired(true);
    kryo.setMaxDepth(MAX_DEPTH);
    for (Class<?> type : registered) {
      Registration registration = kryo.register(type);
      if (type.isEnum()) {
        registration.setSerializer(new UncountedEnumSerializer(serializer(registration)));
      }
    }
    return kryo;
  }

  private static final class UncountedClassResolver extends DefaultClassResolver {
    @Override
    public Registration readClass(Input input) {
      return ((BoundedKryoInput) input).uncounted(() -> super.readClass(input));
    }
  }

  @SuppressWarnings("unchecked") // Registration exposes only the raw type
  private static Serializer<Object> serializer(Registration registration) {
    return registration.getSerializer();
  }

  private static final class UncountedEnumSerializer extends Serializer<Object> {
    private final Serializer<Object> serializer;

    UncountedEnumSerializer(Serializer<Object> serializer) {
      super(serializer.getAcceptsNull(), serializer.isImmutable());
      this.serializer = serializer;
    }

    @Override
    public void write(Kryo kryo, Output output, Object constant) {
      serializer.write(kryo, output, constant);
    }

    @Override
    public Object read(Kryo kryo, Input input, Class<?> type) {
      return ((BoundedKryoInput) input).uncounted(() -> serializer.read(kryo, input, type));
    }
  }
}
