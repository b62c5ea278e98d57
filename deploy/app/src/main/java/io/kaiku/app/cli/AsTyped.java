package io.kaiku.app.cli;

import io.kaiku.kernel.bytes.Bytes;
import picocli.CommandLine.ITypeConverter;

/** Converts an argument to its bytes in UTF-8. */
public final class AsTyped implements ITypeConverter<Bytes> {
  @Override
  public Bytes convert(String argument) {
    return Bytes.utf8(argument);
  }
}
