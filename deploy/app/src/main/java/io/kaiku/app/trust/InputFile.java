package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.storage.FileParser;
import java.nio.file.Path;

/** Reads a certificate, key or policy that a command line names. */
public final class InputFile {
  private InputFile() {}

  /** Returns the parsed content, or throws a usage error that names the file and its problem. */
  public static <V> V read(Path file, FileParser<V> parser) {
    try {
      return FileParser.read(file, parser);
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, e.getMessage(), e);
    }
  }
}
