package io.kaiku.lab.bench.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.eclipse.jetty.server.Handler;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoadGeneratorTest {
  private static final int WINDOW = 10;

  @Test
  void fillsTheWindowOfTheSlowestSubscriberAndNoMore(@TempDir Path directory) throws Exception {
    var progress = new SharedProgress(directory.resolve("progress"), 2);
    var fast = new EventRecorder(progress, 0, Payload.MIN_BYTES, 1, 0);
    var slow = new EventRecorder(progress, 1, Payload.MIN_BYTES, 1, 0);
    var backlog = new LinkedBlockingQueue<byte[]>();
    var client =
        new BusClient() {
          long greatestLead;

          @Override
          public void publishAndWait(int topic, byte[] payload) {
            publish(topic, payload);
          }

          @Override
          public void publish(int topic, byte[] payload) {
            long sequence = Payload.sequence(payload, 0);
            greatestLead = Math.max(greatestLead, sequence - progress.position(1) + 1);
            fast.on(payload, 0, payload.length);
            backlog.add(payload);
          }

          @Override
          public String address() {
            return "";
          }

          @Override
          public void subscribe(Handler handler) {}

          @Override
          public void close() {}
        };
    progress.advance(0, 1);
    progress.advance(1, 1);
    var generator =
        new LoadGenerator(
            client,
            progress,
            new LoadGenerator.Shape(Payload.MIN_BYTES, EventContent.RANDOM, 1, 1),
            WINDOW);

    Thread publisher = Thread.ofPlatform().daemon().start(generator::flood);
    for (int round = 0; round < 5; round++) {
      var window = new ArrayList<byte[]>();
      while (window.size() < WINDOW) {
        window.add(backlog.take());
      }
      if (round == 4) {
        progress.stop();
      }
      window.forEach(payload -> slow.on(payload, 0, payload.length));
    }
    publisher.join();

    assertThat(client.greatestLead).isEqualTo(WINDOW);
    assertThat(generator.stalled()).isFalse();
  }
}
