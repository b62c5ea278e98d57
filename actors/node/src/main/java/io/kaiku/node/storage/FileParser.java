package io.kaiku.node.storage;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Parses a file that is read as a whole, such as a certificate, a key or a policy. */
public interface FileParser<V> {
  /** The size of the largest such file. */
  int MAX_BYTES = 4 << 20;

  /** Returns the value, or throws the reason why the content is invalid. */
  V parse(Bytes content) throws MalformedException;

  /** Returns the parsed content of a file, or throws an error that names the file and the cause. */
  static <V> V read(Path file, FileParser<V> parser) throws MalformedException {
    try {
      return parser.parse(TextReader.readBytes(Files.newInputStream(file), MAX_BYTES));
    } catch (IOException e) {
      throw new MalformedException("cannot read " + file + ": " + Causes.reason(e), e);
    } catch (MalformedException e) {
      throw new MalformedException(file + ": " + e.getMessage(), e);
    }
  }
}
