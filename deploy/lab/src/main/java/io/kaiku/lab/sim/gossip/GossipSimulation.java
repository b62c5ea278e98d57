package io.kaiku.lab.sim.gossip;

import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Frame;
import io.kaiku.lab.sim.gossip.ScenarioEvent.Signal;
import io.kaiku.simkit.Shard;
import io.kaiku.simkit.Shard.Envelope;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs this process's part of a scenario, on a shard for each thread. */
final class GossipSimulation {
  private static final RpcCodec CODEC = new RpcCodec(64 << 20);
  private static final List<Signal> SIGNALS = List.of(Signal.values());

  private final Scenario scenario;
  private final @Nullable SimCluster crew;
  private final int processes;
  private final int process;
  private final List<Shard<ScenarioEvent>> shards = new ArrayList<>();
  private final List<ScenarioCounters> counted = new ArrayList<>();

  /** Each process has every so manyth peer. */
  private final ScenarioPeer[] nodes;

  /** What comes from other processes is one object for all peers, too. */
  private final Map<GossipMessage, GossipMessage> messages = new HashMap<>();

  /** Prepares the peers; all of them, if there is no crew. */
  GossipSimulation(Scenario scenario, int threads, @Nullable SimCluster crew) {
    this.scenario = scenario;
    this.crew = crew;
    this.processes = crew == null ? 1 : crew.size();
    this.process = crew == null ? 0 : crew.place();
    this.nodes = new ScenarioPeer[Math.ceilDiv(scenario.peers() - process, processes)];
    for (int thread = 0; thread < threads; thread++) {
      var shard = new Shard<ScenarioEvent>(scenario.windowMicros());
      var sums = new ScenarioCounters();
      var outbox = new Outbox<Rpc, GossipsubTimer, GossipsubEvent>();
      for (int i = thread; i < nodes.length; i += threads) {
        nodes[i] = new ScenarioPeer(scenario, i * processes + process, shard, sums, outbox);
      }
      shards.add(shard);
      counted.add(sums);
    }
  }

  /** Runs to the end; what all processes have counted. */
  ScenarioCounters run() {
    byte[] fingerprint = ByteBuffer.allocate(Integer.BYTES).putInt(scenario.fingerprint()).array();
    Scenario.require(
        toAll(fingerprint).stream().allMatch(theirs -> Arrays.equals(theirs, fingerprint)),
        "another process has another scenario or seed: give all the same arguments");
    for (long micros = 0; micros < 1_000 * scenario.endMs(); micros += scenario.windowMicros()) {
      var sent =
          shards.parallelStream()
              .map(shard -> shard.advance(letter -> nodes[letter.to() / processes].read(letter)))
              .toList();
      try {
        deliver(sent);
      } catch (IOException | MalformedException e) {
        throw new IllegalStateException("a letter of another process cannot be read", e);
      }
    }
    ScenarioCounters all = new ScenarioCounters();
    counted.forEach(sums -> all.addEncoded(sums.encoded()));
    toAll(all.encoded()).forEach(all::addEncoded);
    return all;
  }

  private List<byte[]> toAll(byte[] same) {
    return crew == null ? List.of() : crew.swap(place -> same);
  }

  private void deliver(List<List<Envelope<ScenarioEvent>>> sent)
      throws IOException, MalformedException {
    var bags = Stream.generate(ByteArrayOutputStream::new).limit(processes).toList();
    for (var letters : sent) {
      for (var letter : letters) {
        int place = letter.to() % processes;
        if (place == process) {
          receive(letter);
        } else {
          write(letter, new DataOutputStream(bags.get(place)));
        }
      }
    }
    if (crew != null) {
      for (byte[] bag : crew.swap(place -> bags.get(place).toByteArray())) {
        for (var in = ByteBuffer.wrap(bag); in.hasRemaining(); ) {
          receive(new Envelope<>(in.getLong(), in.getInt(), in.getLong(), in.getInt(), read(in)));
        }
      }
    }
  }

  private void receive(Envelope<ScenarioEvent> letter) {
    shards.get(letter.to() / processes % shards.size()).receive(letter);
  }

  /** Hops, or below zero a signal. */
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
    Rpc rpc = CODEC.decode(Bytes.wrap(body));
    GossipMessage message = rpc.singleMessage();
    if (message != null) {
      rpc =
          Rpc.ofMessage(
              messages.computeIfAbsent(message, GossipMessage::detached),
              Bytes.EMPTY,
              rpc.priority(),
              rpc.served());
    }
    return new Frame(rpc, hops);
  }
}
