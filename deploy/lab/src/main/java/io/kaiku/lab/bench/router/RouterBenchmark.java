package io.kaiku.lab.bench.router;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.NetworkStatus;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.lab.stats.LinearFit;
import io.kaiku.simkit.SimPeer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Measures how the gossipsub router's cost per message scales, and the cost of its heartbeat. The
 * cost per message should depend on the mesh degree, but not on the number of other peers or
 * topics.
 */
@Command(
    name = "router",
    description =
        "CPU time of the gossipsub router alone: per message including its duplicates, as a"
            + " function of mesh degree, peers and topics; and per heartbeat.")
public final class RouterBenchmark implements Runnable {
  private static final int ROUNDS = 15;
  private static final int MESSAGES = 10_000;

  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public void run() {
    measureScaling("degree", List.of(2, 4, 8, 16, 32), degree -> new Fixture(degree, degree, 0, 1));
    measureScaling("subscribers", List.of(20, 50, 100, 200), peers -> new Fixture(6, peers, 0, 1));
    measureScaling("idlePeers", List.of(0, 250, 500, 1_000), idle -> new Fixture(6, 6, idle, 1));
    measureScaling("topics", List.of(1, 250, 500, 1_000), topics -> new Fixture(6, 6, 0, topics));
    Fixture large = new Fixture(6, 100, 0, 1_000);
    long[] nanos = LongStream.generate(large::heartbeatNanos).limit(301).sorted().toArray();
    double percent = Math.round(nanos[nanos.length / 2] / 1e4) / 1e3;
    outputOptions
        .output()
        .event(
            JsonFields.document().put("heartbeatPercentOfCore", percent),
            () -> "the heartbeat of 1000 topics x 100 peers takes " + percent + " % of a core");
  }

  /**
   * Fits the cost per message to a variable. The values are measured in turn, and the best round of
   * each counts.
   */
  private void measureScaling(String variable, List<Integer> values, IntFunction<Fixture> factory) {
    List<Fixture> fixtures = values.stream().map(factory::apply).toList();
    double[] best = new double[fixtures.size()];
    Arrays.fill(best, Double.MAX_VALUE);
    for (int round = 0; round < ROUNDS; round++) {
      Arrays.setAll(best, i -> Math.min(best[i], fixtures.get(i).messageNanos()));
    }
    LinearFit fit = LinearFit.of(values.stream().mapToDouble(value -> value).toArray(), best);
    outputOptions
        .output()
        .event(
            fit.document().put("nanosPerMessageBy", variable),
            () -> "ns per message = " + fit.in(variable));
  }

  /** One router, driven directly with the RPCs of fake peers. */
  private static final class Fixture implements NetworkStatus {
    private final Gossipsub router;
    private final Outbox<Rpc, GossipsubTimer, GossipsubEvent> out = new Outbox<>();
    private long nowMs;
    private long messages;

    Fixture(int degree, int subscribers, int idle, int topics) {
      Config overrides =
          ConfigFactory.parseString(
                  "topic.signature-policy = strict-no-sign, mesh { d = "
                      + degree
                      + ", d-low = ${mesh.d}, d-high = ${mesh.d}, d-score = 0, d-out = 0 }")
              .resolve();
      router =
          new Gossipsub(
              SimPeer.numbered(0),
              GossipsubSettings.parse(
                      overrides.withFallback(
                          ConfigFactory.defaultReference().getConfig("kaiku.gossipsub")))
                  .router(),
              this,
              new SplittableRandom(1));
      List<String> names = IntStream.range(0, topics).mapToObj(Integer::toString).toList();
      Rpc all =
          Rpc.control(
              names.stream().map(name -> new Rpc.SubOpts(name, true)).toList(),
              List.of(),
              List.of());
      for (int i = 1; i <= subscribers + idle; i++) {
        handle(
            new In.PeerUp<>(
                SimPeer.numbered(i),
                new PeerLink(Direction.OUTBOUND, "/meshsub/1.2.0", false, Multiaddr.EMPTY)));
        if (i <= subscribers) {
          handle(new In.Received<>(SimPeer.numbered(i), all));
        }
      }
      handle(new In.Do<>(new GossipsubCommand.Subscribe(names)));
    }

    double messageNanos() {
      List<PeerId> mesh = router.meshOf("0");
      long startNanos = System.nanoTime();
      for (int i = 0; i < MESSAGES; i++) {
        Rpc rpc =
            Rpc.ofMessages(
                List.of(
                    GossipMessage.unsigned(
                        "0", Bytes.wrap(ByteBuffer.allocate(128).putLong(messages++).array()))));
        mesh.forEach(peer -> handle(new In.Received<>(peer, rpc)));
      }
      double nanos = (double) (System.nanoTime() - startNanos) / MESSAGES;
      var unused = heartbeatNanos();
      return nanos;
    }

    long heartbeatNanos() {
      nowMs += 1_000;
      long startNanos = System.nanoTime();
      handle(new In.Fired<>(GossipsubTimer.HEARTBEAT));
      return System.nanoTime() - startNanos;
    }

    private void handle(In<GossipsubCommand, Rpc, GossipsubTimer> in) {
      router.handle(in, nowMs, out);
      out.drain(effect -> {});
    }

    @Override
    public long roundTripMs(PeerId peer) {
      return 1;
    }

    @Override
    public boolean isSlow(PeerId peer) {
      return false;
    }

    @Override
    public Bytes signedRecord(PeerId peer) {
      return Bytes.EMPTY;
    }
  }
}
