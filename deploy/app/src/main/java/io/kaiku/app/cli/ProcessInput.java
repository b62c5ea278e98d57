package io.kaiku.app.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.TextReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.TypeConversionException;

/**
 * The arguments and environment of this process, as they were typed.
 *
 * <p>The JVM decodes both in the charset of the locale and replaces other bytes with U+FFFD. In the
 * C locale, the default of containers and cron jobs, that is every non-ASCII byte. Such values are
 * read again from {@code /proc/self}, where it exists, and decoded as UTF-8. A byte that is not
 * valid UTF-8 becomes a lone surrogate (as in Python's PEP 383), which {@link #bytes} reverses and
 * {@link #text} rejects.
 */
public final class ProcessInput {
  private static final int MAX_BYTES = 16 << 20;
  private static final int ESCAPE = 0xDC00;

  private ProcessInput() {}

  /** Returns the arguments of {@code main} with the bytes restored that the JVM has replaced. */
  public static String[] arguments(String[] decoded) {
    return Arrays.stream(decoded).anyMatch(ProcessInput::isLossy)
        ? restore(decoded, read("cmdline"))
        : decoded;
  }

  /** Returns the environment with the bytes restored that the JVM has replaced. */
  public static Map<String, String> environment() {
    var environment = new HashMap<>(System.getenv());
    if (environment.values().stream().anyMatch(ProcessInput::isLossy)) {
      for (var entry : read("environ")) {
        var parts = decode(entry).split("=", 2);
        if (parts.length == 2 && isLossy(environment.getOrDefault(parts[0], ""))) {
          environment.put(parts[0], parts[1]);
        }
      }
    }
    return environment;
  }

  /** Converts an argument to the bytes that were typed. */
  public static Bytes bytes(String argument) {
    var bytes = new ByteArrayOutputStream();
    for (int codePoint : argument.codePoints().toArray()) {
      if (isEscape(codePoint)) {
        bytes.write(codePoint - ESCAPE);
      } else {
        bytes.writeBytes(Character.toString(codePoint).getBytes(UTF_8));
      }
    }
    return Bytes.wrap(bytes.toByteArray());
  }

  /** Returns a command-line argument unchanged, or rejects it if its bytes are not valid UTF-8. */
  public static String text(String argument) {
    if (argument.codePoints().anyMatch(ProcessInput::isEscape)) {
      throw new TypeConversionException("'" + bytes(argument).utf8() + "' is not UTF-8");
    }
    return argument;
  }

  /**
   * Restores arguments from the end of the JVM's command line. They are not there if they came from
   * an argument file of the {@code java} launcher, which shows as a difference in their ASCII part.
   */
  static String[] restore(String[] decoded, List<Bytes> commandLine) {
    int first = commandLine.size() - decoded.length;
    if (first < 0) {
      return decoded;
    }
    var restored = decoded.clone();
    for (int i = 0; i < decoded.length; i++) {
      var typed = decode(commandLine.get(first + i));
      if (isLossy(decoded[i]) && asciiPart(typed).equals(asciiPart(decoded[i]))) {
        restored[i] = typed;
      }
    }
    return restored;
  }

  private static String decode(Bytes bytes) {
    var decoder = UTF_8.newDecoder();
    ByteBuffer in = bytes.asByteBuffer();
    CharBuffer out = CharBuffer.allocate(bytes.size());
    while (decoder.decode(in, out, true).isError()) {
      out.put((char) (ESCAPE + Byte.toUnsignedInt(in.get())));
    }
    return out.flip().toString();
  }

  /** Returns the NUL-terminated strings of a file in {@code /proc/self}, or none. */
  private static List<Bytes> read(String name) {
    Bytes content;
    try {
      content = TextReader.readBytes(Files.newInputStream(Path.of("/proc/self", name)), MAX_BYTES);
    } catch (IOException notLinux) {
      return List.of();
    }
    var strings = new ArrayList<Bytes>();
    int start = 0;
    for (int end = 0; end < content.size(); end++) {
      if (content.at(end) == 0) {
        strings.add(content.slice(start, end));
        start = end + 1;
      }
    }
    return strings;
  }

  private static boolean isLossy(String decoded) {
    return decoded.indexOf('\uFFFD') >= 0;
  }

  private static boolean isEscape(int codePoint) {
    return codePoint >= ESCAPE + 0x80 && codePoint <= ESCAPE + 0xFF;
  }

  private static String asciiPart(String text) {
    return text.replaceAll("\\P{ASCII}", "");
  }
}
