package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import java.lang.reflect.Type;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sends generated events between services that differ in the mapper that they write with. */
class PayloadCodecsPropertyTest {
  @Tag("system")
  @Test
  void generatedEventsArriveEqual(@TempDir Path directory) throws Exception {
    check(1, 30, directory);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(longs = {2, 3, 4})
  void manyGeneratedEventsArriveEqual(long seed, @TempDir Path directory) throws Exception {
    check(seed, 400, directory);
  }

  private void check(long seed, int count, Path directory) throws Exception {
    try (var loader =
        new URLClassLoader(new URL[] {directory.toUri().toURL()}, getClass().getClassLoader())) {
      List<GeneratedEvents.Sample> samples =
          GeneratedEvents.compile(seed, count, directory, loader);
      exchange("seed " + seed, samples, List.of(Mappers.with()), Mappers.with());
      for (Mappers mapper : Mappers.values()) {
        for (boolean snakeCase : List.of(false, true)) {
          exchange(
              "seed " + seed + ", " + mapper + ", snake case " + snakeCase,
              samples,
              List.of(Mappers.with(), mapper.codecs(snakeCase)),
              mapper.codecs(snakeCase));
        }
      }
    }
  }

  private static void exchange(
      String description,
      List<GeneratedEvents.Sample> samples,
      List<PayloadCodecs> senders,
      PayloadCodecs service) {
    for (GeneratedEvents.Sample sample : samples) {
      Codec<Object> receiver = service.of(sample.type());
      for (PayloadCodecs sender : senders) {
        // The template and the outbox know only the class, and responders the declared type.
        for (Type known : List.of(sample.value().getClass(), sample.type())) {
          Bytes json = sender.of(known).encode(sample.value());
          assertThatCode(() -> assertThat(receiver.decode(json)).isEqualTo(sample.value()))
              .as("%s: %s as %s", description, json.utf8(), sample.type())
              .doesNotThrowAnyException();
        }
      }
    }
  }
}
