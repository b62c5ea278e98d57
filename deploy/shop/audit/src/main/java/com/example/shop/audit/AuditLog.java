package com.example.shop.audit;

import com.example.shop.api.Order;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;

/** A file with one order in each line, as JSON. A line whose write has failed is overwritten. */
@Component
class AuditLog implements AutoCloseable {
  private static final Codec<Order> JSON = Codec.json(Order.class);

  private final RandomAccessFile file;

  /** The position after the last complete line. */
  private long end;

  AuditLog(@Value("${shop.data}") String directory) throws IOException {
    Path path = Files.createDirectories(Path.of(directory)).resolve("audit.jsonl");
    file = new RandomAccessFile(path.toFile(), "rwd");
    for (end = file.length(); end > 0; end--) {
      file.seek(end - 1);
      if (file.read() == '\n') {
        break;
      }
    }
  }

  /** Appends an order, and returns once it is on the disk. */
  synchronized void append(Order order) throws IOException {
    byte[] line = (JSON.encode(order).utf8() + "\n").getBytes(StandardCharsets.UTF_8);
    file.setLength(end);
    file.seek(end);
    file.write(line);
    end += line.length;
  }

  synchronized List<Order> read() throws IOException {
    byte[] lines = new byte[Math.toIntExact(end)];
    file.seek(0);
    file.readFully(lines);
    return Bytes.wrap(lines).utf8().lines().map(Bytes::utf8).map(JSON::decode).toList();
  }

  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
