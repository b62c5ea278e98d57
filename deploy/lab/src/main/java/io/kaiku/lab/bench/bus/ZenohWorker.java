package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.process.ExternalTool;
import io.kaiku.lab.bench.process.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32;

/**
 * The Rust program that takes the place of {@link BusWorker} for Zenoh. Its source is a resource.
 */
public final class ZenohWorker {
  public static final String VERSION = "1.10.2";

  private static final String PROGRAM = "zenoh-worker";
  private static final List<String> FILES =
      List.of("Cargo.toml", "Cargo.lock", "main.rs", "lib.rs", "load.rs", "progress.rs");

  private ZenohWorker() {}

  /** Builds the program with Cargo unless the user's cache has it, and returns its file. */
  public static Path build() throws IOException {
    var checksum = new CRC32();
    for (String file : FILES) {
      checksum.update(read(file));
    }
    return ToolCache.get(
        PROGRAM, VERSION + "-" + Long.toHexString(checksum.getValue()), ZenohWorker::install);
  }

  private static void install(Path program) throws IOException {
    Path staging = Objects.requireNonNull(program.getParent());
    for (String file : FILES) {
      Files.write(staging.resolve(file), read(file));
    }
    var cargo =
        new ProcessBuilder(
            "cargo",
            "install",
            "--quiet",
            "--locked",
            "--all-features",
            "--path",
            ".",
            "--root",
            ".");
    ExternalTool.run(
        cargo.directory(staging.toFile()),
        "build the Zenoh worker",
        "install Rust from https://rustup.rs");
    Files.move(staging.resolve("bin").resolve(PROGRAM), program);
  }

  private static byte[] read(String file) throws IOException {
    try (var source =
        Objects.requireNonNull(ZenohWorker.class.getResourceAsStream("zenoh/" + file))) {
      return source.readAllBytes();
    }
  }
}
