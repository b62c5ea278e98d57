package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads a certificate, key or policy that a command line names. */
public final class InputFile {
  private static final int MAX_BYTES = 4 << 20;

  private InputFile() {}

  /** Parses the content of a file. */
  public interface Parser<V> {
    /** Returns the value, or throws the reason why the content is invalid. */
    V parse(Bytes content) throws MalformedException;
  }

  /** Returns the parsed content, or throws a usage error that names the file and its problem. */
  public static <V> V read(Path file, Parser<V> parser) {
    try {
      return parser.parse(TextReader.readBytes(Files.newInputStream(file), MAX_BYTES));
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read " + file + ": " + Causes.reason(e), e);
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, file + ": " + e.getMessage(), e);
    }
  }
}
