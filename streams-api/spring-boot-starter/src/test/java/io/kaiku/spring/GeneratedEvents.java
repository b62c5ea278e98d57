package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import javax.tools.ToolProvider;

/** Generates and compiles random event types, each with a value. */
final class GeneratedEvents {
  private static final List<Source> LEAVES =
      List.of(
          new Source("String", "\"gr\\u00f6\\\"er\""),
          new Source("String", "(String) null"),
          new Source("Long", "9007199254740993L"),
          new Source("Double", "0.1"),
          new Source("BigDecimal", "new BigDecimal(\"19.990\")"),
          new Source("UUID", "new UUID(1, 2)"),
          new Source("Instant", "Instant.ofEpochSecond(1700000000, 123456789)"),
          new Source("Duration", "Duration.ofMillis(1500)"),
          new Source("LocalDate", "LocalDate.of(2030, 1, 31)"),
          new Source("OffsetDateTime", "OffsetDateTime.parse(\"2030-01-31T12:00+02:00\")"),
          new Source("ZoneId", "ZoneId.of(\"Europe/Helsinki\")"),
          new Source("ZoneId", "ZoneId.of(\"+02:00\")"),
          new Source("InetAddress", "InetAddress.getByAddress(new byte[] {127, 0, 0, 1})"),
          new Source("EnumSet<DayOfWeek>", "EnumSet.of(DayOfWeek.MONDAY, DayOfWeek.FRIDAY)"),
          tree("com.fasterxml.jackson.databind"),
          tree("tools.jackson.databind"));

  private final Random random;
  private final StringBuilder declarations =
      new StringBuilder("public record Envelope<T>(T eventBody, int hopCount) {}\n");
  private int names;

  /** A value, and the type that its listener declares. */
  record Sample(Type type, Object value) {}

  private record Source(String type, String value) {}

  private GeneratedEvents(long seed) {
    this.random = new Random(seed);
  }

  /** Writes the classes to a directory, and returns the values that a loader of it creates. */
  static List<Sample> compile(long seed, int count, Path directory, ClassLoader loader)
      throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("Events.java"), new GeneratedEvents(seed).source(count));
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-proc:none", "-parameters", file.toString()))
        .isZero();
    List<Sample> samples = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      Method factory = loader.loadClass("Events").getMethod("event" + i);
      samples.add(new Sample(factory.getGenericReturnType(), factory.invoke(null)));
    }
    return samples;
  }

  private String source(int count) {
    for (int i = 0; i < count; i++) {
      Source event = composite(3);
      declarations.append(
          String.format(
              Locale.ROOT,
              "public static %s event%d() throws Exception { return %s; }\n",
              event.type,
              i,
              event.value));
    }
    return "import java.math.*; import java.net.*; import java.time.*; import java.util.*; import"
        + " com.fasterxml.jackson.annotation.*; public class Events {\n"
        + declarations
        + "}";
  }

  private Source any(int depth) {
    return depth <= 0 || random.nextInt(3) == 0
        ? LEAVES.get(random.nextInt(LEAVES.size()))
        : composite(depth);
  }

  private Source composite(int depth) {
    return switch (random.nextInt(8)) {
      case 0 -> wrap("List", "Collections.<%s>nCopies(2, %s)", any(depth - 1));
      case 1 -> wrap("Envelope", "new Envelope<%s>(%s, 7)", any(depth - 1));
      case 2 -> wrap("Optional", "Optional.<%s>of(%s)", hierarchy(depth));
      case 3 -> {
        Source element = any(depth - 1);
        yield new Source(
            "Map<String, " + element.type + ">",
            "Collections.singletonMap(\"someKey\", " + element.value + ")");
      }
      case 4, 5 -> hierarchy(depth);
      default -> newRecord(depth, "");
    };
  }

  private static Source wrap(String container, String factory, Source element) {
    return new Source(
        container + "<" + element.type + ">",
        String.format(Locale.ROOT, factory, element.type, element.value));
  }

  private Source hierarchy(int depth) {
    String root = "Sealed" + names++;
    String annotation =
        List.of("", "", "@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = \"kind\")")
            .get(random.nextInt(3));
    declarations.append(
        String.format(
            Locale.ROOT,
            "%2$s public sealed interface %1$s {} public sealed interface Inner%1$s extends %1$s {}"
                + " public enum Enum%1$s implements Inner%1$s { ONE }\n",
            root,
            annotation));
    if (random.nextInt(5) == 0) {
      return new Source(root, "Enum" + root + ".ONE");
    }
    Source subtype = newRecord(depth, "implements " + (random.nextBoolean() ? "Inner" : "") + root);
    return random.nextInt(4) == 0 ? subtype : new Source(root, subtype.value);
  }

  private Source newRecord(int depth, String parents) {
    String name = "Record" + names++;
    List<String> components = new ArrayList<>();
    List<String> values = new ArrayList<>();
    for (int i = random.nextInt(4); i > 0; i--) {
      Source component = any(depth - 1);
      components.add(component.type + (random.nextBoolean() ? " twoWords" : " word") + i);
      values.add(component.value);
    }
    declarations.append(
        String.format(
            Locale.ROOT,
            "%s public record %s(%s) %s {}\n",
            random.nextInt(4) == 0 ? "@JsonIgnoreProperties(ignoreUnknown = true)" : "",
            name,
            String.join(", ", components),
            parents));
    return new Source(name, "new " + name + "(" + String.join(", ", values) + ")");
  }

  private static Source tree(String jackson) {
    return new Source(
        jackson + ".JsonNode",
        jackson + ".node.JsonNodeFactory.instance.objectNode().put(\"paidCents\", 1999)");
  }
}
