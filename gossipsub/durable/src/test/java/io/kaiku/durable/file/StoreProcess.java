package io.kaiku.durable.file;

import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/** The child process of {@link StoreProcessTest}. Its arguments are a scenario and a directory. */
final class StoreProcess {
  static final String TOPIC = "t";
  static final StreamId STREAM = Batches.stream(TOPIC, 1);
  private static final Bytes KEY = Bytes.utf8("position");

  private StoreProcess() {}

  static LogStore open(Path directory) {
    return LogStore.open(
        FileDisk.open(directory), new SecureRandom(), new LogStore.Options(4_096, 16_384, 8_192));
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[1]);
    switch (arguments[0]) {
      case "write" -> write(directory);
      case "fill" -> fill(directory);
      case "exhaust" -> exhaustDescriptors(directory);
      default -> open(directory).close();
    }
  }

  /** Appends until it is killed or its output is closed, and prints what has been synced. */
  private static void write(Path directory) {
    TopicStore topic = open(directory).topic(TOPIC);
    for (long number = topic.held(STREAM).highest() + 1; !System.out.checkError(); number++) {
      topic.append(event(STREAM, number));
      if (number % 3 == 0) {
        topic.sync();
        System.out.println("synced " + number);
      }
    }
  }

  /** Runs in a mount namespace of its own. */
  private static void fill(Path mount) throws Exception {
    mount("-t", "tmpfs", "-o", "size=64k", "tmpfs", mount.toString());
    Path directory = mount.resolve("store");
    long held;
    try (LogStore store = open(directory)) {
      TopicStore topic = store.topic(TOPIC);
      appendUntilFull(topic);
      held = topic.held(STREAM).count();
      for (int i = 0; i < 200; i++) {
        topic.put(KEY, noise(i, 100));
      }
      appendUntilFull(topic);
      topic.sync();
      assertThat(readAll(topic)).hasSizeGreaterThan(20).hasSize((int) held);
    }
    Path hog = mount.resolve("hog");
    assertThatThrownBy(() -> Files.write(hog, new byte[65_536])).isInstanceOf(IOException.class);
    try (LogStore store = open(directory)) {
      TopicStore topic = store.topic(TOPIC);
      assertThat(readAll(topic)).hasSize((int) held);
      assertThat(topic.state()).containsEntry(KEY, noise(199, 100));
      topic.dropBefore(10 * held + 1);
      topic.append(event(STREAM, held + 1));
      assertThat(readAll(topic)).containsExactly(event(STREAM, held + 1));
    }
    mount("-o", "remount,ro", mount.toString());
    assertThatThrownBy(() -> open(directory))
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("writable directory");
  }

  /**
   * Rolls segments, compacts the state, reads and deletes while all other descriptors are taken.
   */
  private static void exhaustDescriptors(Path directory) throws IOException {
    List<FileInputStream> taken = new ArrayList<>();
    try (LogStore store = open(directory)) {
      TopicStore topic = store.topic(TOPIC);
      useEverything(topic); // Loads the classes, which needs descriptors too.
      assertThatThrownBy(
              () -> {
                for (int i = 0; i < 10_000; i++) {
                  taken.add(new FileInputStream("/dev/null"));
                }
              })
          .isInstanceOf(IOException.class);
      long first = topic.held(STREAM).highest() + 1;
      useEverything(topic);
      for (FileInputStream file : taken) {
        file.close();
      }
      assertThat(topic.held(STREAM).runEnd(first)).isEqualTo(2 * (first - 1));
    }
    try (LogStore store = open(directory)) {
      assertThat(readAll(store.topic(TOPIC)))
          .hasSizeGreaterThanOrEqualTo(200)
          .allMatch(batch -> batch.equals(event(STREAM, batch.first())));
    }
  }

  private static void useEverything(TopicStore topic) {
    long last = topic.held(STREAM).highest();
    for (long number = last + 1; number <= last + 200; number++) {
      topic.append(event(STREAM, number));
      topic.put(KEY, noise(number, 100));
    }
    topic.sync();
    assertThat(readAll(topic)).hasSizeGreaterThanOrEqualTo(200);
    topic.dropBefore(10 * last);
  }

  private static void appendUntilFull(TopicStore topic) {
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 1_000; i++) {
                topic.append(event(STREAM, topic.held(STREAM).highest() + 1));
              }
            })
        .isInstanceOf(StoreException.Full.class)
        .satisfies(full -> System.out.println(full.getMessage()));
  }

  private static void mount(String... arguments) throws Exception {
    var builder = new ProcessBuilder("mount").inheritIO();
    builder.command().addAll(List.of(arguments));
    assertThat(builder.start().waitFor()).isZero();
  }
}
