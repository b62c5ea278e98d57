package io.kaiku.json;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Map;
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
   * Returns the properties that are written for a class, each with the name of its field or getter.
   * That is empty for the property that names the type. A custom serialiser reports none.
   */
  Map<String, String> properties(Class<?> type) throws IOException;

  /** Returns the class whose annotations the mapper applies to another one, or null. */
  @Nullable Class<?> mixInOf(Class<?> type);
}
