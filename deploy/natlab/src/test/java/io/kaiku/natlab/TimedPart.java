package io.kaiku.natlab;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.codec.Codec;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The commands of a {@link Service} for {@link ReplicatedSpeed}. Its buses publish JSON in turn. A
 * history would distort the figures, so each event begins with its time instead.
 */
final class TimedPart implements Workload {
  static final int EVENT_BYTES = 1_024;

  private static final int WINDOW = 8_192;

  private final Service service;
  private final byte[] sample = EventContent.JSON.sample();
  private final Semaphore window = new Semaphore(WINDOW);
  private final AtomicInteger published = new AtomicInteger();
  private final Latencies acknowledgements = new Latencies();
  private final Latencies arrivals = new Latencies();

  TimedPart(Service service) {
    this.service = service;
  }

  @Override
  public void execute(String command, List<String> arguments) throws InterruptedException {
    switch (command) {
      case "arrivals" ->
          Service.consumeSites(
              service.first(), "timed", event -> arrivals.addSince(event.value().beLong(0)));
      case "rate" ->
          service.repeat(
              Integer.parseInt(arguments.getLast()), () -> publish(arguments.getFirst()));
      case "burst", "singly" -> {
        for (int i = 1; i <= Integer.parseInt(arguments.getFirst()); i++) {
          publish(Participant.DURABLE_TOPIC);
          if (command.equals("singly") && i % service.participants.size() == 0) {
            drain(); // Each batch then has one event, as at a low rate.
          }
        }
      }
      case "drain" -> drain();
      case "latencies" -> {
        service.worker.put("acknowledgements", acknowledgements.take(0));
        service.worker.put("arrivals", arrivals.take(0));
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private void publish(String topic) {
    window.acquireUninterruptibly();
    long startNanos = System.nanoTime();
    int number = published.getAndIncrement();
    int buses = service.participants.size();
    byte[] payload = Payload.create(sample, EVENT_BYTES, number / buses);
    ByteBuffer.wrap(payload).putLong(startNanos);
    service.watch(
        service
            .participants
            .get(number % buses)
            .bus
            .topic(topic, Codec.bytes())
            .durable()
            .publish(Bytes.wrap(payload))
            .thenRun(() -> acknowledgements.addSince(startNanos))
            .whenComplete((done, failure) -> window.release()));
  }

  private void drain() throws InterruptedException {
    service.pause();
    window.acquire(WINDOW);
    window.release(WINDOW);
  }
}
