package io.kaiku.payments;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.payments.core.Terms;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PaymentsTest {

  @TempDir Path directory;
  private final List<Peer> peers = new ArrayList<>();
  private final Map<String, SignedReceipt> settled = new ConcurrentHashMap<>();
  private final AtomicLong received = new AtomicLong();
  private Payments sales;
  private Payments purchases;

  @AfterEach
  void stop() {
    peers.reversed().forEach(Peer::close);
  }

  private static PeerBuilder peer() {
    return Peer.builder().open().listen("127.0.0.1:0").config("kaiku.peers.enabled = off");
  }

  private Peer start(PeerBuilder builder) {
    peers.add(builder.startBlocking());
    return peers.getLast();
  }

  private Peer seller(PeerBuilder builder, Goods goods, Tariff tariff) {
    sales = Payments.builder(directory.resolve("seller")).sell(goods, tariff).addTo(builder);
    Peer seller = WeatherSeller.serve(start(builder));
    sales.settleWith(receipt -> settled.merge(receipt.sale(), receipt, SignedReceipt::max));
    return seller;
  }

  private Peer seller() {
    return seller(peer(), WeatherSeller.GOODS, WeatherSeller.TARIFF);
  }

  private Peer buyer(PeerBuilder builder, Goods goods, Tariff atMost, long budget) {
    purchases =
        Payments.builder(directory.resolve("buyer"))
            .buy(goods, atMost)
            .budget(budget, "credits")
            .addTo(builder);
    return start(builder);
  }

  private Peer buyer(long budget) {
    return buyer(peer(), WeatherSeller.GOODS, WeatherSeller.TARIFF, budget);
  }

  private CompletionStage<Done> download(Peer buyer, Multiaddr seller, long kilobytes) {
    return Source.single(ByteString.fromString(Long.toString(kilobytes)))
        .via(buyer.flow(Wait.value(buyer.connect(seller)), WeatherSeller.PROTOCOL))
        .runForeach(chunk -> received.addAndGet(chunk.size()), buyer.system());
  }

  private CompletionStage<Done> download(Peer buyer, Peer seller, long kilobytes) {
    return download(buyer, seller.addresses().getFirst(), kilobytes);
  }

  private long settledUnits() {
    return settled.values().stream().mapToLong(SignedReceipt::units).sum();
  }

  @Test
  void concurrentSubstreamsArePaidExactly() {
    Peer seller = seller();
    Peer buyer = buyer(10_000);
    Stream.of(1_000, 2_000, 1)
        .map(kilobytes -> download(buyer, seller, kilobytes))
        .toList()
        .forEach(Wait::value);
    Wait.until("all is settled", () -> settledUnits() == 3_001_000);
    assertThat(received).hasValue(3_001_000);
    assertThat(purchases.remaining("credits")).isEqualTo(6_999);
    assertThat(settled.values())
        .hasSize(3)
        .allMatch(one -> one.buyer().equals(buyer.id()) && one.seller().equals(seller.id()));
  }

  @Test
  void theBudgetHoldsAcrossRestarts() throws IOException {
    Peer seller = seller();
    Peer first = buyer(500);
    Wait.value(download(first, seller, 300));
    first.close();
    Wait.until("it is settled", () -> settledUnits() == 300_000);

    assertThat(Wait.failure(download(buyer(500), seller, 300)))
        .isInstanceOf(SubstreamResetException.class);
    Wait.until(
        "the rest is settled",
        () ->
            settled.values().stream().mapToLong(SignedReceipt::amount).sum()
                == 500 - purchases.remaining("credits"));
    assertThat(received.get()).isLessThanOrEqualTo(settledUnits());
  }

  @Test
  void neitherSideDealsOnOtherTerms() {
    Peer seller = seller();
    assertThat(Wait.failure(download(start(peer()), seller, 1))).hasMessageContaining("GATED");
    Peer thrifty = buyer(peer(), WeatherSeller.GOODS, Tariff.of(1, "credits", 1_001), 100);
    assertThat(Wait.failure(download(thrifty, seller, 1)))
        .hasMessageContainingAll("it charges 1 credits for 1000 units", "change the tariff");
    assertThat(received).hasValue(0);

    Wait.value(download(thrifty, WeatherSeller.serve(start(peer())), 1));
    assertThat(purchases.remaining("credits")).isEqualTo(100);
  }

  /** Buys without the buyer's code. */
  private final class Cheat {
    final Peer peer = start(peer());
    FramedStream control;
    Terms terms;

    void buy(Peer seller) {
      Swarm swarm = peer.runtime().handle().swarm();
      Wait.value(peer.connect(seller.addresses().getFirst()));
      control =
          new FramedStream(
              Wait.value(swarm.open(seller.id(), List.of(Payments.RECEIPTS))), Terms.MAX_BYTES);
      control.write(Bytes.utf8(WeatherSeller.PROTOCOL));
      terms = Wait.value(control.read(Terms::decode));
      ByteString request =
          ByteString.fromArray(
              Varint.delimited(terms.id()).concat(Bytes.utf8("1000000")).toArray());
      var unused =
          Source.single(request)
              .via(peer.flow(seller.id(), Payments.GOODS))
              .runForeach(chunk -> received.addAndGet(chunk.size()), peer.system());
    }

    Bytes receipt(Terms signed) {
      return SignedReceipt.sign(peer.runtime().handle().self().identity(), signed)
          .envelope
          .encoded();
    }

    void awaitExactly(long bytes, Peer seller) {
      Wait.until("the credit has arrived", () -> received.get() >= bytes);
      Wait.value(peer.identify(seller.id()));
      assertThat(received).hasValue(bytes);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"forged", "cheaper", "other sale", "other signer"})
  void onlyAHigherReceiptForThisSaleBringsMore(String fraud) {
    Peer seller = seller();
    var cheat = new Cheat();
    cheat.buy(seller);
    cheat.awaitExactly(WeatherSeller.STEP, seller);
    Terms terms = cheat.terms;
    for (long units : List.of(30_000L, 30_000L, 10L, 30_001L)) {
      cheat.control.write(cheat.receipt(terms.withUnits(units)));
    }
    cheat.awaitExactly(WeatherSeller.STEP + 30_001, seller);

    Bytes valid = cheat.receipt(terms.withUnits(90_000));
    cheat.control.write(
        switch (fraud) {
          case "forged" ->
              valid
                  .slice(0, valid.size() - 1)
                  .concat(Bytes.wrap(new byte[] {(byte) ~valid.unsignedAt(valid.size() - 1)}));
          case "cheaper" ->
              cheat.receipt(
                  new Terms(
                      terms.id(),
                      terms.seller(),
                      terms.protocol(),
                      "credits",
                      1,
                      9_999,
                      terms.step(),
                      90_000));
          case "other sale" ->
              cheat.receipt(
                  new Terms(
                      Bytes.fromHex("00".repeat(16)),
                      terms.seller(),
                      terms.protocol(),
                      "credits",
                      1,
                      1_000,
                      terms.step(),
                      90_000));
          default ->
              SignedReceipt.sign(
                      seller.runtime().handle().self().identity(), terms.withUnits(90_000))
                  .envelope
                  .encoded();
        });
    assertThat(Wait.value(cheat.control.closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    Wait.until("it is settled", () -> settledUnits() == 30_001);

    cheat.buy(seller);
    cheat.awaitExactly(WeatherSeller.STEP + 30_001, seller);
  }

  @Test
  void aCircuitIsPaidInBothDirections() {
    Tariff tariff = Tariff.of(1, "credits", 1_000).withStep(4 << 20);
    Peer relay =
        seller(
            peer().relay(true).config("kaiku.relay.serve { max-bytes = 0, max-duration = 0 }"),
            Goods.CIRCUITS,
            tariff);
    PeerBuilder hidden = peer().listen().relays(relay.addresses().getFirst().toString());
    var unusedPayments =
        Payments.builder(directory.resolve("hidden"))
            .buy(Goods.CIRCUITS, tariff)
            .budget(10, "credits")
            .addTo(hidden);
    Peer echo = start(hidden);
    var unusedEcho = echo.handle("/echo/1.0.0", remote -> Flow.of(ByteString.class));
    Wait.until("it has a reservation", () -> relay.reach().load().reservations() == 1);
    Multiaddr circuit =
        Multiaddr.of(relay.addresses().getFirst() + "/p2p-circuit/p2p/" + echo.id());
    assertThat(Wait.failure(start(peer()).connect(circuit))).hasMessageContaining("GATED");

    Peer buyer = buyer(peer().listen(), Goods.CIRCUITS, tariff, 100_000);
    Wait.value(
        Source.repeat(ByteString.fromArray(new byte[10_000]))
            .take(1_000)
            .via(buyer.flow(Wait.value(buyer.connect(circuit)), "/echo/1.0.0"))
            .runWith(Sink.ignore(), buyer.system()));
    buyer.disconnect(echo.id());
    Wait.until("it is settled", () -> settledUnits() > 20_000_000);
    assertThat(settledUnits()).isLessThan(21_000_000);
  }

  @Test
  void anUplinkIsPaidForWhatItConfirms() {
    Tariff tariff = Tariff.of(7, "credits", 1_000);
    Peer server = seller(peer().uplinkRelay(true), Goods.UPLINK, tariff);
    var unused =
        EventBus.of(server)
            .topic("readings", Codec.utf8())
            .subscribe(event -> received.incrementAndGet());
    Peer device =
        buyer(
            peer().listen().uplink(server.addresses().getFirst().toString()),
            Goods.UPLINK,
            tariff,
            1_000);
    for (int i = 0; i < 10; i++) {
      Wait.value(
          EventBus.of(device)
              .topic("readings", Codec.utf8())
              .publish(new BigInteger(4_000, new Random(i)).toString(16)));
    }
    Wait.until("all have arrived", () -> received.get() == 10);
    assertThat(1_000 - purchases.remaining("credits")).isBetween(70L, 100L);
    Wait.until("the server has the receipt", () -> storedUnits() > 10_000);
  }

  @Test
  void anAddressCheckIsPaidByItsResponse() {
    Tariff tariff = Tariff.of(3, "credits", 1).withStep(1);
    Peer server = seller(peer(), Goods.ADDRESS_CHECKS, tariff);
    Peer buyer = buyer(peer(), Goods.ADDRESS_CHECKS, tariff, 9);
    Wait.value(buyer.connect(server.addresses().getFirst()));
    for (int i = 0; i < 3; i++) {
      var check =
          new FramedStream(
              Wait.value(
                  buyer
                      .runtime()
                      .handle()
                      .swarm()
                      .open(server.id(), List.of(AutonatMessage.DIAL_REQUEST))),
              1_024);
      check.write(
          Bytes.fromHex("0a130a08047f000001060fa1110100000000000000")); // /ip4/127.0.0.1/tcp/4001
      assertThat(Wait.value(check.read()).size()).isPositive();
      check.reset(ErrorCode.NO_ERROR);
    }
    Wait.until("it is settled", () -> settledUnits() == 3);
    assertThat(Wait.failure(buyer.open(server.id(), AutonatMessage.DIAL_REQUEST)))
        .hasMessageContaining("the budget in credits is used up");
  }

  private long storedUnits() {
    try {
      var files = new ReceiptFiles(directory.resolve("seller").resolve("sold"));
      return files.openIds().isEmpty() ? 0 : files.read(files.openIds().getFirst()).units();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aProtocolThatIsSoldHasNoResumableEntrance() {
    assertThatThrownBy(() -> seller().acceptResumable(substream -> {}, WeatherSeller.PROTOCOL))
        .hasMessageContaining("is sold");
  }

  @Test
  void aSecondPeerCannotUseTheDirectory() {
    seller();
    assertThatThrownBy(this::seller)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("another peer uses it");
  }

  @Test
  @Tag("system")
  void aKilledSellerHasLostAtMostOneStep() throws IOException {
    try (var process =
        new ChildProcess(
            new ProcessBuilder(
                Jvm.command(
                    Jvm.shortLived(),
                    WeatherSeller.class,
                    directory.resolve("seller").toString())))) {
      var address = new CompletableFuture<String>();
      var unused =
          process.readOutput(
              line -> {
                if (line.startsWith("/ip4/")) {
                  address.complete(line);
                }
              });
      CompletionStage<Done> endless =
          download(buyer(Long.MAX_VALUE), Multiaddr.of(Wait.value(address)), Long.MAX_VALUE);
      Wait.until("much has arrived", () -> received.get() > 20L * WeatherSeller.STEP);
      process.kill();
      assertThat(Wait.failure(endless)).isInstanceOf(SubstreamResetException.class);
      assertThat(process.awaitExit(Wait.TIMEOUT)).isTrue();
    }
    long stored = storedUnits();
    assertThat(stored).isGreaterThanOrEqualTo(received.get() - WeatherSeller.STEP);
    seller();
    Wait.until("the restarted seller has settled it", () -> settledUnits() == stored);
  }
}
