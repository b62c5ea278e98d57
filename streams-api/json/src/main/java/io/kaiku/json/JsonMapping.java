package io.kaiku.json;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A configured mapper of either Jackson version. Thread-safe, as are its readers and writers. */
public interface JsonMapping {
  /** Serialises values of one type, and propagates the mapper's exceptions. */
  interface Writer<T> {
    byte[] write(T value) throws IOException;
  }

  /** Deserialises values, and propagates the mapper's exceptions. Returns null for JSON null. */
  interface Reader<T> {
    @Nullable T read(Bytes json) throws IOException;
  }

  <T> Writer<T> writer(Type type);

  <T> Reader<T> reader(Type type);

  /**
   * Returns the properties that are written for a class, including the one that names its type. A
   * custom serialiser reports none.
   */
  Set<String> propertyNames(Class<?> type) throws IOException;
}
