package io.kaiku.streams.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A device on a line, its neighbour, and a service that has only IP, in a closed network. */
class LinkTest {

  private static final Logger LOG = LoggerFactory.getLogger(LinkTest.class);

  @RegisterExtension final TestBuses buses = new TestBuses();
  @TempDir Path directory;
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final List<String> readings = new CopyOnWriteArrayList<>();
  private NoisyLine line;
  private EventBus neighbour;
  private EventBus service;
  private EventBus deviceBus;
  private PeerId device;
  private String deviceSettings;

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable resource : resources.reversed()) {
      resource.close();
    }
  }

  private void start(int rate, boolean hasTerminals, int damageInterval) throws Exception {
    var services = new TestServices(buses, directory);
    String policy =
        services.policySetting("* may serve *\n* may call *\n* may publish *\n* may subscribe *\n");
    line = new NoisyLine(rate);
    line.damageInterval = damageInterval;
    resources.add(line::close);
    plug(hasTerminals);
    var near =
        EventBus.builder()
            .listen("127.0.0.1:0")
            .config("kaiku {\n" + services.settingsOf("gateway") + policy + "}");
    if (hasTerminals) {
      near.peer().devices(directory.resolve("near") + ":" + rate);
    } else {
      near.peer().link("cable", line.end(0)).devices("cable:" + rate);
    }
    neighbour = buses.start(near);
    service =
        buses.start(
            EventBus.builder()
                .listen("127.0.0.1:0")
                .seeds(TestBuses.hostAndPort(neighbour))
                .config("kaiku {\n" + services.settingsOf("shop") + policy + "}"));
    var unusedPrices =
        service
            .requests("prices", Codec.utf8(), Codec.utf8())
            .respond(request -> request.value() + " costs 3");
    var unusedReadings =
        service.topic("readings", Codec.utf8()).subscribe(event -> readings.add(event.value()));
    deviceSettings = "kaiku {\n" + services.settingsOf("sensor") + policy + "}";
    startDevice(rate, hasTerminals, deviceSettings);
    Wait.until("the device sends", () -> line.total() > 0);
    long startNanos = System.nanoTime();
    Wait.until(
        "the device is admitted",
        () ->
            !neighbour.peer().runtime().handle().swarm().peers().stream()
                .filter(peer -> !peer.peer().equals(service.peer().id()))
                .toList()
                .isEmpty());
    LOG.error(
        "ready after {} ms and {} bytes", (System.nanoTime() - startNanos) / 1_000_000, line.sent);
    device =
        neighbour.peer().runtime().handle().swarm().peers().stream()
            .map(PeerState::peer)
            .filter(peer -> !peer.equals(service.peer().id()))
            .findAny()
            .orElseThrow();
  }

  private void plug(boolean hasTerminals) throws IOException {
    if (hasTerminals) {
      line.plugTerminals(directory.resolve("near"), directory.resolve("far"));
    } else {
      line.plugPipes();
    }
  }

  private void startDevice(int rate, boolean hasTerminals, String settings) throws IOException {
    if (hasTerminals) {
      List<String> command =
          Jvm.command(
              Jvm.shortLived("--enable-native-access=ALL-UNNAMED"),
              Device.class,
              directory.resolve("far") + ":" + rate,
              settings,
              directory.resolve("device.key").toString());
      var process = new ChildProcess(new ProcessBuilder(command).redirectErrorStream(true));
      var unused = process.readOutput(LOG::info);
      resources.add(
          () -> {
            process.kill();
            assertThat(process.awaitExit(Wait.TIMEOUT)).isTrue();
          });
    } else {
      var far = EventBus.builder().config(settings);
      far.peer().link("cable", line.end(1)).neighbour("cable:" + rate);
      deviceBus = buses.start(far);
      Device.serve(deviceBus);
      resources.add(buses::stopAll);
    }
  }

  /** The device consumes an event, calls the service, and publishes. */
  private void command(String product) {
    EventTopic<String> commands = service.topic("commands", Codec.utf8());
    Wait.value(commands.ready(1, Wait.TIMEOUT));
    Wait.value(commands.publish(product));
    Wait.until("the device has published", () -> readings.contains(product + " costs 3"));
  }

  private CompletionStage<ByteString> upload(int size) {
    return Source.single(ByteString.fromString(Integer.toString(size)))
        .via(service.peer().flow(device, Device.UPLOAD))
        .runFold(ByteString.emptyByteString(), ByteString::concat, buses.system());
  }

  private void survivesDamageAndUnplugging(int rate, boolean hasTerminals, int size)
      throws Exception {
    start(rate, hasTerminals, 10_000);
    command("tea");
    long before = line.total();
    CompletionStage<ByteString> upload = upload(size);
    Wait.until("the upload runs", () -> line.total() > before + size / 2);
    line.unplug();
    plug(hasTerminals);
    assertThat(Wait.value(upload).equals(Device.content(size))).isTrue();
    command("milk");
    assertThat(readings).containsExactly("tea costs 3", "milk costs 3");
    assertThat(service.peer().runtime().handle().swarm().connections(device))
        .isNotEmpty()
        .allMatch(one -> one.relayed() && !one.limited());
  }

  @Test
  void aPairOfStreamsCarriesEverything() throws Exception {
    survivesDamageAndUnplugging(1_000_000, false, 200_000);
  }

  @Test
  void aClosingDeviceSendsWhatItHasQueued() throws Exception {
    start(115_200, false, 10_000);
    command("tea");
    var random = new Random(1);
    // The line needs longer for these than the ten seconds of a shutdown.
    List<String> sent =
        Stream.generate(() -> new BigInteger(8_000, random).toString(36)).limit(130).toList();
    sent.stream()
        .map(deviceBus.topic("readings", Codec.utf8())::publish)
        .toList()
        .forEach(Wait::value);
    deviceBus.close();
    Wait.until("all have arrived", () -> readings.size() > sent.size());
    assertThat(readings.subList(1, readings.size()).equals(sent)).isTrue();
  }

  @Test
  @Tag("system")
  void aSerialDeviceCarriesEverything() throws Exception {
    survivesDamageAndUnplugging(115_200, true, 50_000);
  }

  @Test
  @Tag("system")
  void aKilledDeviceReturnsWithItsKey() throws Exception {
    start(115_200, true, Integer.MAX_VALUE);
    command("tea");
    resources.removeLast().close();
    long lost = neighbour.peer().runtime().handle().swarm().connections(device).getFirst().id();
    startDevice(115_200, true, deviceSettings);
    Wait.until(
        "it has replaced its connection",
        () ->
            neighbour.peer().runtime().handle().swarm().connections(device).stream()
                .anyMatch(one -> one.id() != lost));
    command("milk");
  }

  @Test
  @Tag("long")
  @Timeout(600)
  void aSlowSerialDeviceCarriesEverything() throws Exception {
    survivesDamageAndUnplugging(9_600, true, 10_000);
  }

  @Test
  @Tag("long")
  @Timeout(600)
  void aSubstreamIsMostOfWhatTheLineCarries() throws Exception {
    start(115_200, true, Integer.MAX_VALUE);
    command("tea");
    int size = 300_000;
    long before = line.sent.getLast().get();
    long startNanos = System.nanoTime();
    assertThat(Wait.value(upload(size)).size()).isEqualTo(size);
    LOG.error(
        "the substream had {} % of the line's rate",
        100L * size * 1_000_000_000L / (System.nanoTime() - startNanos) / 11_520);
    assertThat(line.sent.getLast().get() - before).isLessThan(size * 100 / 85);
  }

  @Test
  @Tag("long")
  @Timeout(600)
  void anIdleDeviceUsesLittleOfASlowLine() throws Exception {
    start(9_600, true, Integer.MAX_VALUE);
    assertThat(line.total()).as("the bytes that the line carries in 10 s").isLessThan(9_600);
    command("tea");
    idle(20);
    List<Long> before = line.sent.stream().map(AtomicLong::get).toList();
    idle(120);
    for (int end = 0; end < 2; end++) {
      double percent = (line.sent.get(end).get() - before.get(end)) * 100.0 / (120 * 960);
      LOG.error("an idle end uses {} % of the line", percent);
      assertThat(percent).isLessThanOrEqualTo(2);
    }
  }

  private static void idle(int seconds) {
    Wait.value(new CompletableFuture<Boolean>().completeOnTimeout(true, seconds, TimeUnit.SECONDS));
  }

  @ParameterizedTest
  @CsvSource({
    "/dev/ttyUSB0, write the device and its rate",
    "/dev/ttyUSB0:300, at least 9600",
    "/dev/missing:9600, there is no serial device /dev/missing"
  })
  void aWrongLineFailsTheStart(String text, String cause) {
    assertThatThrownBy(() -> Peer.builder().neighbour(text).startBlocking())
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause);
  }
}
