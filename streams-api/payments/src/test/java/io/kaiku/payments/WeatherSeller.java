package io.kaiku.payments;

import io.kaiku.harness.ChildProcess;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.io.IOException;
import java.nio.file.Path;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Sells as many bytes as a buyer asks for. */
final class WeatherSeller {

  static final String PROTOCOL = "/weather/1.0.0";
  static final Goods GOODS = Goods.protocol(PROTOCOL);
  static final int STEP = 100_000;
  static final Tariff TARIFF = Tariff.of(1, "credits", 1_000).withStep(STEP);

  private WeatherSeller() {}

  /** Keeps its receipts in a directory, and prints its address. */
  public static void main(String[] arguments) throws IOException {
    PeerBuilder builder = Peer.builder().open().listen("127.0.0.1:0");
    var unused = Payments.builder(Path.of(arguments[0])).sell(GOODS, TARIFF).addTo(builder);
    System.out.println(serve(builder.startBlocking()).addresses().getFirst());
    ChildProcess.exitWithParent();
  }

  static Peer serve(Peer seller) {
    var unused =
        seller.handle(
            PROTOCOL,
            buyer ->
                Flow.of(ByteString.class)
                    .take(1)
                    .flatMapConcat(
                        kilobytes ->
                            Source.repeat(ByteString.fromArray(new byte[1_000]))
                                .take(Long.parseLong(kilobytes.utf8String()))));
    return seller;
  }
}
