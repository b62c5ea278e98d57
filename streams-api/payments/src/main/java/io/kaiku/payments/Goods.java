package io.kaiku.payments;

import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.payments.core.Terms;
import io.kaiku.uplink.core.UplinkResponse;
import java.util.List;
import java.util.stream.Stream;

/** What a peer sells or buys. Immutable. */
public final class Goods {

  private static final long DEFAULT_STEP_BYTES = 64 << 20;

  /**
   * An upload is paid when a response arrives, which may need a message of 1 MiB within half a
   * step.
   */
  private static final long MIN_UPLOAD_STEP_BYTES = 4 << 20;

  /** The circuits of a relay, by the bytes in both directions. The peer that dials pays. */
  public static final Goods CIRCUITS =
      new Goods(
          List.of(RelayMessage.HOP), Measure.BOTH_WAYS, DEFAULT_STEP_BYTES, MIN_UPLOAD_STEP_BYTES);

  /** The rebroadcast of an uplink server, by the bytes that the device sends. */
  public static final Goods UPLINK =
      new Goods(
          List.of(UplinkResponse.PROTOCOL),
          Measure.UPLOAD,
          DEFAULT_STEP_BYTES,
          MIN_UPLOAD_STEP_BYTES);

  /** The address checks of an AutoNAT server, by their number. */
  public static final Goods ADDRESS_CHECKS =
      new Goods(AutonatMessage.REQUEST_PROTOCOLS, Measure.REQUESTS, 16, 1);

  final List<String> protocols;
  final Measure measure;
  final long defaultStep;
  final long minStep;

  /** What the units of a tariff are. */
  enum Measure {
    DOWNLOAD,
    UPLOAD,
    BOTH_WAYS,
    REQUESTS
  }

  private Goods(List<String> protocols, Measure measure, long defaultStep, long minStep) {
    this.protocols = protocols;
    this.measure = measure;
    this.defaultStep = defaultStep;
    this.minStep = minStep;
  }

  /**
   * Returns the substreams of a protocol of the application, by the bytes that the buyer receives.
   *
   * @throws IllegalArgumentException if the ID is invalid, or belongs to Kaiku or libp2p
   */
  public static Goods protocol(String id) {
    Terms.checkProtocol(id);
    if (Stream.of("/kaiku/", "/libp2p/", "/ipfs/", "/meshsub/").anyMatch(id::startsWith)) {
      throw new IllegalArgumentException(
          id + " is not a protocol of the application; use a constant of Goods, or another ID");
    }
    return new Goods(List.of(id), Measure.DOWNLOAD, DEFAULT_STEP_BYTES, 1);
  }

  @Override
  public String toString() {
    return protocols.getFirst();
  }
}
