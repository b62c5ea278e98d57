package io.kaiku.telemetry;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.streams.Addresses;
import io.kaiku.streams.KaikuException;
import io.kaiku.telemetry.core.AggregatorConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * What the operator of an aggregator publishes so that a {@link TelemetryTask} can name it: its
 * address, its PeerId and its public HPKE key. Immutable.
 *
 * <p>The factory methods throw {@link KaikuException.Misconfigured} for invalid input.
 */
public final class AggregatorDescriptor {
  private static final int MAX_FILE_BYTES = 16 << 10;
  private static final String REMEDY =
      TextReader.JOIN_LINES + "; otherwise " + "use what `kaiku telemetry key` has written";

  private final AggregatorConfig config;

  AggregatorDescriptor(AggregatorConfig config) {
    this.config = config;
  }

  /**
   * Describes the aggregator that runs on a peer with this Ed25519 key.
   *
   * @param address a multiaddr or {@code host:port}, at which it can be dialed without a relay
   */
  public static AggregatorDescriptor of(Identity key, String address) {
    try {
      return new AggregatorDescriptor(
          AggregatorConfig.of(key, Addresses.parse("address", address)));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          "aggregator", String.valueOf(e.getMessage()), "correct the key or the address", e);
    }
  }

  /** Parses the result of {@link #toString}. Blank lines and {@code #} comments are skipped. */
  public static AggregatorDescriptor parse(String text) {
    try {
      return new AggregatorDescriptor(
          AggregatorConfig.parse(text.replaceAll("\uFEFF|#.*", "").replaceAll("\\h", " ")));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          "aggregator", "the text does not describe an aggregator: " + e.getMessage(), REMEDY, e);
    }
  }

  /** Reads the first line of a file that is neither blank nor a comment. */
  public static AggregatorDescriptor read(Path file) {
    try (var reader = TextReader.of(Files.newInputStream(file), MAX_FILE_BYTES)) {
      TextReader.Line line = reader.nextEntry();
      return new AggregatorDescriptor(
          AggregatorConfig.parse(line == null ? "" : line.textBeforeComment()));
    } catch (IOException | MalformedException e) {
      throw new KaikuException.Misconfigured(
          "aggregator",
          "cannot read an aggregator's descriptor from " + file + ": " + Causes.reason(e),
          REMEDY,
          e);
    }
  }

  /** Returns the ID of the aggregator's peer. */
  public PeerId peer() {
    return config.peer();
  }

  /** Returns the address, which ends in the PeerId. */
  public Multiaddr address() {
    return config.address();
  }

  AggregatorConfig config() {
    return config;
  }

  /** Returns the descriptor as one line of text. */
  @Override
  public String toString() {
    return config.toString();
  }
}
