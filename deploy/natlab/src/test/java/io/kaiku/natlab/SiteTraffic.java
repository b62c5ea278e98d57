package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.natlab.SiteEntry.Kind;
import io.kaiku.natlab.SiteEntry.Message;
import io.kaiku.natlab.SiteEntry.Mode;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.pekko.stream.BoundedSourceQueue;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Framing;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Sends and receives numbered messages in each {@link Mode} for a {@link SiteProcess}, and records
 * them in the history. A substream or a flow of datagrams is opened once for a round, so it must
 * survive the round's faults.
 */
final class SiteTraffic {
  /** The prefix of the subject on which a site echoes requests. */
  static final String ECHO = "echo.";

  static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);

  private static final String SUBSTREAMS = "/lab/echo/1.0.0";
  private static final String DATAGRAMS = "/lab/datagrams/1.0.0";
  private static final ByteString NEWLINE = ByteString.fromString("\n");

  private final String site;
  private final EventBus bus;
  private final Peer peer;
  private final HistoryFile.Writer history;

  /** Starts to receive. The first bus uses all modes, and the others subscribe to live events. */
  SiteTraffic(String site, List<EventBus> buses, HistoryFile.Writer history) {
    this.site = site;
    this.bus = buses.getFirst();
    this.peer = bus.peer();
    this.history = history;
    for (int i = 0; i < buses.size(); i++) {
      String name = site + "-" + (i + 1);
      var unused =
          buses
              .get(i)
              .topic("live", Codec.utf8())
              .consumer()
              .start(event -> onReceived(Mode.LIVE, event.value(), 0, name));
    }
    var unusedMember =
        bus.topic("jobs", Codec.utf8())
            .consumer()
            .group("workers")
            .start(event -> onReceived(Mode.GROUP, event.value(), 0, ""));
    var unusedConsumer =
        bus.topic(SiteCluster.DURABLE_TOPIC, Codec.utf8())
            .durable()
            .consumer(site)
            .start(event -> onReceived(Mode.DURABLE, event.value(), event.offset(), ""));
    var unusedResponder =
        bus.requests(ECHO + site, Codec.utf8(), Codec.utf8()).respond(request -> request.value());
    var unusedEcho = peer.handle(SUBSTREAMS, remote -> Flow.create());
    var unusedDatagrams = peer.acceptDatagrams(this::receiveDatagrams, DATAGRAMS);
  }

  /** The sending side of one round. */
  final class Round {
    private final int number;
    private final int rate;

    /** A publish may block, which must not delay the other modes. */
    private final ScheduledExecutorService senders = Executors.newScheduledThreadPool(4);

    private final List<Runnable> closers = new ArrayList<>();

    /**
     * Starts to send.
     *
     * @param rate the messages a second in each mode
     * @param others the first bus of each other site
     */
    Round(int number, int rate, Map<String, PeerId> others) {
      this.number = number;
      this.rate = rate;
      publish(Mode.LIVE, "live");
      publish(Mode.GROUP, "jobs");
      store();
      others.forEach(
          (to, id) -> {
            call(to);
            stream(to, id);
            sendDatagrams(to, id);
          });
      closers.add(
          peer.overlay().watchWithReportTimes((overlay, times) -> onReports(others, times))::close);
    }

    /** Returns once the last message has been sent. Its responses are still recorded. */
    void end() {
      senders.close();
      closers.forEach(Runnable::run);
    }

    private void publish(Mode mode, String name) {
      var topic = bus.topic(name, Codec.utf8());
      repeat(
          mode,
          site,
          message -> watch(mode, site, topic.publish(message.toString(), Meta.key(message.key()))));
    }

    private void store() {
      var topic = bus.topic(SiteCluster.DURABLE_TOPIC, Codec.utf8()).durable();
      repeat(
          Mode.DURABLE,
          site,
          message ->
              watch(
                  Mode.DURABLE,
                  site,
                  topic
                      .publish(message.toString(), Meta.key(message.key()))
                      .thenAccept(
                          stored ->
                              append(
                                  Kind.ACKNOWLEDGED,
                                  Mode.DURABLE,
                                  message,
                                  site,
                                  stored.offset(),
                                  ""))));
    }

    private void call(String to) {
      var echo = bus.requests(ECHO + to, Codec.utf8(), Codec.utf8());
      repeat(
          Mode.CALL,
          to,
          message ->
              watch(
                  Mode.CALL,
                  to,
                  echo.request(message.toString(), CALL_TIMEOUT)
                      .thenAccept(response -> onEcho(Mode.CALL, to, response))));
    }

    private void stream(String to, PeerId id) {
      var running =
          Source.<ByteString>queue(1 << 16)
              .via(peer.flow(id, SUBSTREAMS))
              .via(Framing.delimiter(NEWLINE, 1024))
              .toMat(
                  Sink.foreach(line -> onEcho(Mode.SUBSTREAM, to, line.utf8String())), Keep.both())
              .run(peer.system());
      BoundedSourceQueue<ByteString> lines = running.first();
      closers.add(() -> complete(lines));
      watch(Mode.SUBSTREAM, to, running.second());
      repeat(Mode.SUBSTREAM, to, message -> lines.offer(ByteString.fromString(message + "\n")));
    }

    private static void complete(BoundedSourceQueue<?> queue) {
      try {
        queue.complete();
      } catch (IllegalStateException ended) {
        return; // The substream has failed, which the history already shows.
      }
    }

    private void sendDatagrams(String to, PeerId id) {
      CompletionStage<PeerDatagrams> opened = peer.openDatagrams(id, DATAGRAMS);
      watch(Mode.DATAGRAM, to, opened);
      closers.add(() -> watch(Mode.DATAGRAM, to, opened.thenAccept(PeerDatagrams::close)));
      repeat(
          Mode.DATAGRAM,
          to,
          message -> {
            var unused = opened.thenAccept(flow -> flow.send(ByteString.fromString("" + message)));
          });
    }

    private void onReports(Map<String, PeerId> others, Map<String, Long> reportTimesMs) {
      others.forEach(
          (from, id) -> {
            Long atMs = reportTimesMs.get(id.toString());
            if (atMs != null) {
              long ageNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis() - atMs);
              var report = new Message(number, from, atMs, System.nanoTime() - ageNanos);
              append(Kind.RECEIVED, Mode.OVERLAY, report, site, 0, "");
            }
          });
    }

    private void repeat(Mode mode, String to, Consumer<Message> send) {
      var count = new AtomicLong();
      Runnable next =
          () -> {
            var message = new Message(number, site, count.incrementAndGet(), System.nanoTime());
            append(Kind.SENT, mode, message, to, 0, "");
            try {
              send.accept(message);
            } catch (RuntimeException e) {
              onFailure(mode, to, e);
            }
          };
      var unused = senders.scheduleAtFixedRate(next, 0, 1_000_000 / rate, TimeUnit.MICROSECONDS);
    }

    private void watch(Mode mode, String to, CompletionStage<?> stage) {
      var unused =
          stage.whenComplete(
              (result, failure) -> {
                if (failure != null) {
                  onFailure(mode, to, failure);
                }
              });
    }

    private void onFailure(Mode mode, String to, Throwable failure) {
      append(Kind.FAILED, mode, new Message(number, site, 0, 0), to, 0, failure.toString());
    }
  }

  private void receiveDatagrams(PeerDatagrams flow) {
    var unused =
        flow.source()
            .runForeach(
                datagram -> onReceived(Mode.DATAGRAM, datagram.utf8String(), 0, ""), peer.system());
  }

  private void onReceived(Mode mode, String text, long offset, String receiver) {
    append(Kind.RECEIVED, mode, Message.parse(text), site, offset, receiver);
  }

  private void onEcho(Mode mode, String to, String text) {
    append(Kind.RECEIVED, mode, Message.parse(text), to, 0, "");
  }

  private void append(
      Kind kind, Mode mode, Message message, String to, long offset, String detail) {
    history.append(
        new SiteEntry(kind, mode, message, to, System.nanoTime(), offset, detail).toString());
  }
}
