package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Frame;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Signal;
import io.kaiku.simkit.PartitionEventQueue.Envelope;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs this process's part of a scenario as a parallel discrete-event simulation, with one shard
 * per thread.
 */
final class GossipSimulation {
  private static final RpcCodec CODEC = new RpcCodec(64 << 20);
  private static final List<Signal> SIGNALS = List.of(Signal.values());

  private final Scenario scenario;
  private final @Nullable SimCluster cluster;
  private final int processes;
  private final int process;
  private final List<Shard> shards = new ArrayList<>();

  /** The peers of this process. Peers are assigned to processes in round-robin order. */
  private final ScenarioPeer[] nodes;

  /**
   * Interns the messages that arrive from other processes, so that all local peers share one
   * instance.
   */
  private final Map<GossipMessage, GossipMessage> messages = new HashMap<>();

  /** Interns the RPCs of one window. Most are sent to many peers, and are decoded only once. */
  private final Map<Bytes, Rpc> rpcs = new HashMap<>();

  /** Creates this process's peers, which are all peers if there is no cluster. */
  GossipSimulation(Scenario scenario, int threads, @Nullable SimCluster cluster) {
    this.scenario = scenario;
    this.cluster = cluster;
    this.processes = cluster == null ? 1 : cluster.size();
    this.process = cluster == null ? 0 : cluster.index();
    this.nodes = new ScenarioPeer[Math.ceilDiv(scenario.peers() - process, processes)];
    for (int thread = 0; thread < threads; thread++) {
      var shard = new Shard(scenario);
      shard.counters.add(Counter.LAST_DELIVERY, scenario.messages - 1, 0); // sizes the row
      for (int i = thread; i < nodes.length; i += threads) {
        nodes[i] = new ScenarioPeer(scenario, i * processes + process, shard);
      }
      shards.add(shard);
    }
  }

  /**
   * Runs the scenario to its end, and returns the counters summed over all processes.
   *
   * @param progress receives the share of the virtual time that has passed, after each window
   */
  ScenarioCounters run(DoubleConsumer progress) {
    byte[] fingerprint = ByteBuffer.allocate(Integer.BYTES).putInt(scenario.fingerprint()).array();
    Scenario.require(
        broadcast(fingerprint).stream().allMatch(theirs -> Arrays.equals(theirs, fingerprint)),
        "another process has a different scenario or seed; start all with the same arguments");
    for (long micros = 0; micros < 1_000 * scenario.endMs(); micros += scenario.windowMicros()) {
      var sent =
          shards.parallelStream()
              .map(
                  shard ->
                      shard.queue.advance(letter -> nodes[letter.to() / processes].onEvent(letter)))
              .toList();
      try {
        deliver(sent);
      } catch (IOException | MalformedException e) {
        throw new IllegalStateException("cannot decode an event from another process", e);
      }
      progress.accept(Math.min(1, (micros + scenario.windowMicros()) / 1_000.0 / scenario.endMs()));
    }
    Arrays.stream(nodes).forEach(ScenarioPeer::finish);
    ScenarioCounters all = new ScenarioCounters();
    shards.forEach(shard -> all.addEncoded(shard.counters.encoded()));
    broadcast(all.encoded()).forEach(all::addEncoded);
    return all;
  }

  private List<byte[]> broadcast(byte[] bytes) {
    return cluster == null ? List.of() : cluster.exchange(destination -> bytes);
  }

  private void deliver(List<List<Envelope<ScenarioEvent>>> sent)
      throws IOException, MalformedException {
    var batches = Stream.generate(ByteArrayOutputStream::new).limit(processes).toList();
    var outputs = batches.stream().map(DataOutputStream::new).toList();
    for (var letters : sent) {
      for (var letter : letters) {
        int destination = letter.to() % processes;
        if (destination == process) {
          receive(letter);
        } else {
          write(letter, outputs.get(destination));
        }
      }
    }
    if (cluster != null) {
      rpcs.clear();
      for (byte[] batch : cluster.exchange(destination -> batches.get(destination).toByteArray())) {
        for (var in = ByteBuffer.wrap(batch); in.hasRemaining(); ) {
          receive(new Envelope<>(in.getLong(), in.getInt(), in.getLong(), in.getInt(), read(in)));
        }
      }
    }
  }

  private void receive(Envelope<ScenarioEvent> letter) {
    shards.get(letter.to() / processes % shards.size()).queue.receive(letter);
  }

  /**
   * Serialises an event. After the header comes a frame's hop count, or a negative code for a
   * signal.
   */
  private static void write(Envelope<ScenarioEvent> letter, DataOutputStream out)
      throws IOException {
    out.writeLong(letter.atMicros());
    out.writeInt(letter.from());
    out.writeLong(letter.number());
    out.writeInt(letter.to());
    if (letter.body() instanceof Frame(Rpc rpc, int hops)) {
      Bytes body = rpc.encoded();
      out.writeByte(hops);
      out.writeInt(body.size());
      out.write(body.array(), body.offset(), body.size());
    } else {
      out.writeByte(~SIGNALS.indexOf(letter.body()));
    }
  }

  private ScenarioEvent read(ByteBuffer in) throws MalformedException {
    int hops = in.get();
    if (hops < 0) {
      return SIGNALS.get(~hops);
    }
    byte[] body = new byte[in.getInt()];
    in.get(body);
    Bytes encoded = Bytes.wrap(body);
    Rpc rpc = rpcs.get(encoded);
    if (rpc == null) {
      rpc = decode(encoded);
      rpcs.put(encoded, rpc);
    }
    return new Frame(rpc, hops);
  }

  private Rpc decode(Bytes encoded) throws MalformedException {
    Rpc rpc = CODEC.decode(encoded);
    GossipMessage message = rpc.singleMessage();
    return message == null
        ? rpc
        : Rpc.ofMessage(
            messages.computeIfAbsent(message, GossipMessage::detached),
            Bytes.EMPTY,
            rpc.priority(),
            rpc.served());
  }
}
