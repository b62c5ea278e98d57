package io.kaiku.natlab;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Participant.Route;
import io.kaiku.lab.faults.Pause;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.BoundedSourceQueue;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Framing;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * The commands of a {@link Service} in {@link SitesCase}, whose first buses are those of two
 * services, and the others those of keepers. A substream or a flow of datagrams is opened once for
 * a round, so it must survive the round's faults.
 */
final class SitePart implements Workload {
  static final int SERVICES = 2;
  static final int BULK_EVENTS = 150;
  static final int BULK_BYTES = 32 << 10;
  static final int TRANSFER_BYTES = 2 << 20;

  private static final int TRANSFER_CALLS = 32;

  /** A higher rate overloads two cores if there are four sites. */
  private static final Duration BULK_INTERVAL = Duration.ofMillis(40);

  private static final String TRANSFERS = "echo.transfers_";
  private static final String SUBSTREAMS = "/lab/echo/1.0.0";
  private static final String DATAGRAMS = "/lab/datagrams/1.0.0";

  private final Service service;
  private final Participant participant;
  private final Peer peer;
  private final Map<String, BoundedSourceQueue<ByteString>> substreams = new ConcurrentHashMap<>();
  private final Map<String, CompletionStage<PeerDatagrams>> flows = new ConcurrentHashMap<>();
  private final List<Runnable> closers = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom();

  SitePart(Service service) {
    this.service = service;
    participant = service.first();
    peer = participant.bus.peer();
  }

  @Override
  public void execute(String command, List<String> arguments)
      throws MalformedException, InterruptedException {
    switch (command) {
      case "borders" -> readBorders();
      case "receive" -> receive(arguments.getFirst());
      case "start" -> start(arguments);
      case "end" -> {
        service.pause();
        closers.forEach(Runnable::run);
        closers.clear();
      }
      case "bulk" -> publishBulk();
      case "transfer" -> transfer(arguments.getFirst());
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  /** Reports the fewest border nodes and other sites that any bus reaches. It needs this build. */
  private void readBorders() {
    long links = Long.MAX_VALUE;
    int paths = Integer.MAX_VALUE;
    for (Participant each : service.participants) {
      BorderStatus status = each.bus.peer().runtime().borderStatus();
      links = Math.min(links, status.links().stream().filter(BorderStatus.Link::isUp).count());
      paths = Math.min(paths, status.paths().size());
    }
    service.worker.put("borders", links);
    service.worker.put("paths", paths);
  }

  /** The first service receives all traffic, and the second subscribes to live events. */
  private void receive(String site) {
    for (Participant each : service.participants.subList(0, SERVICES)) {
      var unused = each.subscribe(Traffic.NUMBERED);
    }
    participant.joinGroup(Traffic.JOB, 1);
    var unusedConsumer =
        participant.consumer(Traffic.BILLING, site).start(participant.handler(Traffic.BILLING));
    participant.respondAs(site);
    var unusedResponder =
        participant
            .bus
            .requests(TRANSFERS + site, Codec.utf8(), Codec.utf8())
            .respond(request -> request.value());
    var unusedEcho = peer.handle(SUBSTREAMS, remote -> Flow.create());
    var unusedDatagrams =
        peer.acceptDatagrams(
            flow -> {
              var unused =
                  flow.source()
                      .runForeach(
                          datagram -> record(Kind.HANDLED, Traffic.DATAGRAM, datagram),
                          peer.system());
            },
            DATAGRAMS);
    participant.setSender(
        Traffic.SUBSTREAM,
        line ->
            CompletableFuture.completedStage(
                substreams.get(line.target()).offer(ByteString.fromString(line + "\n"))));
    participant.setSender(
        Traffic.DATAGRAM,
        datagram ->
            flows
                .get(datagram.target())
                .thenAccept(flow -> flow.send(ByteString.fromString(datagram.toString()))));
  }

  /** Executes {@code start ROUND RATE [SITE PEER]…}. The rate is that of each route. */
  private void start(List<String> arguments) throws MalformedException {
    int round = Integer.parseInt(arguments.get(0));
    Map<String, PeerId> others = new HashMap<>();
    List<Route> routes = new ArrayList<>();
    Stream.of(Traffic.NUMBERED, Traffic.JOB, Traffic.DURABLE)
        .forEach(traffic -> routes.add(new Route(traffic, "")));
    for (int i = 2; i < arguments.size(); i += 2) {
      String to = arguments.get(i);
      others.put(to, PeerId.parse(arguments.get(i + 1)));
      open(new LabEvent(participant.name + "/" + to, round, 0), others.get(to));
      Stream.of(Traffic.CALL, Traffic.SUBSTREAM, Traffic.DATAGRAM)
          .forEach(traffic -> routes.add(new Route(traffic, to)));
    }
    routes.forEach(
        route -> service.send(participant, route, round, Integer.parseInt(arguments.get(1))));
    closers.add(
        peer.overlay().watchWithReportTimes((overlay, times) -> onReports(round, others, times))
            ::close);
  }

  /** Opens a substream and a flow of datagrams. Their failures are recorded as those of an item. */
  private void open(LabEvent item, PeerId remote) {
    var running =
        Source.<ByteString>queue(1 << 16)
            .via(peer.flow(remote, SUBSTREAMS))
            .via(Framing.delimiter(ByteString.fromString("\n"), 1024))
            .toMat(
                Sink.foreach(line -> record(Kind.ACKNOWLEDGED, Traffic.SUBSTREAM, line)),
                Keep.both())
            .run(peer.system());
    substreams.put(item.target(), running.first());
    watch(Traffic.SUBSTREAM, item, running.second());
    closers.add(() -> complete(running.first()));
    CompletionStage<PeerDatagrams> opened = peer.openDatagrams(remote, DATAGRAMS);
    flows.put(item.target(), opened);
    closers.add(() -> watch(Traffic.DATAGRAM, item, opened.thenAccept(PeerDatagrams::close)));
  }

  private static void complete(BoundedSourceQueue<?> queue) {
    try {
      queue.complete();
    } catch (IllegalStateException ended) {
      return; // The substream has failed, which the history already shows.
    }
  }

  /** Records the latest report of each site, with its {@link System#nanoTime} and time of day. */
  private void onReports(int round, Map<String, PeerId> others, Map<String, Long> reportTimesMs) {
    others.forEach(
        (from, id) -> {
          Long atMs = reportTimesMs.get(id.toString());
          if (atMs != null) {
            long ageNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis() - atMs);
            participant.record(
                Kind.HANDLED,
                Traffic.OVERLAY,
                new LabEvent(from, round, 0),
                System.nanoTime() - ageNanos,
                atMs);
          }
        });
  }

  private void record(Kind kind, Traffic traffic, ByteString text) {
    participant.record(kind, traffic, LabEvent.parse(text.utf8String()), 0, 0);
  }

  private void watch(Traffic traffic, LabEvent item, CompletionStage<?> stage) {
    var unused =
        stage.whenComplete(
            (result, failure) -> {
              if (failure != null) {
                participant.onFailure(traffic, item, failure);
              }
            });
  }

  /** Publishes incompressible events. */
  private void publishBulk() {
    var topic = participant.bus.topic("bulk", Codec.bytes());
    for (int i = 0; i < BULK_EVENTS; i++) {
      service.watch(topic.publish(Bytes.wrap(noise(BULK_BYTES))));
      Pause.of(BULK_INTERVAL);
    }
  }

  /** Has another site echo large requests of both services. */
  private void transfer(String to) {
    String request =
        Base64.getEncoder().encodeToString(noise(TRANSFER_BYTES / TRANSFER_CALLS * 3 / 4));
    IntStream.range(0, TRANSFER_CALLS)
        .mapToObj(
            i ->
                service
                    .participants
                    .get(i % SERVICES)
                    .bus
                    .requests(TRANSFERS + to, Codec.utf8(), Codec.utf8())
                    .request(request, Participant.SITE_CALL_TIMEOUT))
        .toList()
        .forEach(Service::await);
  }

  private byte[] noise(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return bytes;
  }
}
