package io.kaiku.app.command;

import io.kaiku.app.cli.ProcessInput;
import io.kaiku.kernel.bytes.Bytes;
import picocli.CommandLine.ITypeConverter;

/** Converts an argument to its bytes, which need not be UTF-8. */
final class AsTyped implements ITypeConverter<Bytes> {
  @Override
  public Bytes convert(String argument) {
    return ProcessInput.bytes(argument);
  }
}
