package io.kaiku.app.perf;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.dialer.DialerPool;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * Does a little of everything that commands do, so that a JVM which records it starts them sooner,
 * and knows what is worth compiling; the launcher runs it once after a build.
 */
@Command(name = "train", hidden = true, description = "Do a little of everything, for the JVM.")
public final class TrainCommand implements Callable<Integer> {
  private static final long MOST_S = 30;
  private static final long BULK = 64L << 20;
  private static final int EVENTS = 200;
  private static final int CONNECTIONS = 1_000;
  private static final String TOPIC = "train";

  @Spec private CommandSpec spec = CommandSpec.create();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    try (Peer one = LoopbackPeers.listening();
        Peer other = LoopbackPeers.listening()) {
      PerfProtocol.serve(one, received -> {});
      var remote =
          CommandFutures.await(other.connect(LoopbackPeers.address(one)), "connecting", MOST_S);
      run("identify", LoopbackPeers.address(one), "--json");
      run("ping", LoopbackPeers.address(one), "--count", "3");
      for (int i = 0; i < 2; i++) {
        var substream =
            CommandFutures.await(other.open(remote, PerfProtocol.PROTOCOL), "opening", MOST_S);
        PerfProtocol.run(substream, BULK, BULK);
      }
      publish(one, other);
      EchoRequests.serve(one);
      var crowd = new DialerPool();
      crowd.prepare(CONNECTIONS);
      crowd.handshakes(LoopbackPeers.address(one), EchoRequests.PROTOCOL, EchoRequests::ask);
      serve(LoopbackPeers.address(one));
      console
          .output()
          .event(
              JsonFields.event("ready")
                  .put("peerId", one.id().toString())
                  .put("addresses", one.addresses().stream().map(Object::toString).toList()),
              () -> "trained");
    }
    return ExitCode.OK;
  }

  private void run(String... arguments) {
    spec.root().commandLine().execute(arguments);
  }

  /** Begins as a node does, with all that is served beside it. */
  private void serve(String seed) {
    admin.prepare();
    try (admin;
        var live = CommandPeer.start(Peer.builder().listen(CommandPeer.LOOPBACK).seeds(seed))) {
      admin.start(live, () -> true, TreeMap::new, List::of);
      live.announce(console.output(), true);
      admin.announce(console.output());
    }
  }

  private static void publish(Peer from, Peer to) {
    var ear = new EventCounter();
    var subscription = to.topic(TOPIC).subscribe(Buffer.of(Overflow.BACKPRESSURE), ear);
    for (int i = 0; i < EVENTS; i++) {
      CommandFutures.await(
          from.topic(TOPIC).publish(Bytes.utf8("event " + i)), "publishing", MOST_S);
    }
    ear.await(EVENTS);
    subscription.close();
  }
}
