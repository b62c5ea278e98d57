package io.kaiku.app.perf;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.admin.AdminService;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.dialer.DialerPool;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * The training run for the JVM's AOT cache. It exercises the code paths of the common commands, so
 * that they start faster and are compiled sooner. The launcher runs it once after each build.
 */
@Command(
    name = "train",
    hidden = true,
    description = "Run the training workload for the AOT cache.")
public final class TrainCommand implements Callable<Integer> {
  private static final long TIMEOUT_S = 30;
  private static final long TRANSFER_BYTES = 64L << 20;
  private static final int EVENTS = 200;
  private static final int CONNECTIONS = 400;
  private static final int DIALERS = 100;
  private static final int REQUESTS = 3_000;
  private static final Duration SITE_LOAD = Duration.ofSeconds(3);
  private static final String QUIC_LOOPBACK = "/ip4/127.0.0.1/udp/0/quic-v1";
  private static final String TOPIC = "train";

  @Spec private CommandSpec spec = CommandSpec.create();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    try (Peer server = Peer.builder().listen(CommandPeer.LOOPBACK).startBlocking();
        Peer client = Peer.builder().listen(CommandPeer.LOOPBACK).startBlocking()) {
      run("identify", PerfPeers.address(server), "--json");
      run("ping", PerfPeers.address(server), "--count", "1");
      CommandFutures.await(client.connect(PerfPeers.address(server)), "connecting", TIMEOUT_S);
      publish(server, client);
      serve(PerfPeers.address(server));
      exercise(CommandPeer.LOOPBACK, "kaiku.netty.security = [noise]");
      exercise(CommandPeer.LOOPBACK, "");
      // Last, because it fails on platforms without the native library.
      exercise(QUIC_LOOPBACK, "");
      outputOptions
          .output()
          .event(
              JsonFields.event("ready")
                  .put("peerId", server.id().toString())
                  .put("addresses", server.addresses().stream().map(Object::toString).toList()),
              () -> "trained");
    }
    return ExitCode.OK;
  }

  private void run(String... arguments) {
    spec.root().commandLine().execute(arguments);
  }

  /** Runs transfers, requests and handshakes over one transport. */
  private static void exercise(String listen, String settings) {
    Config config = ConfigFactory.parseString(settings).withFallback(ConfigFactory.load());
    try (Peer server = PerfPeers.listening(listen);
        Peer client = Peer.builder().open().config(settings).listen(listen).startBlocking()) {
      PerfProtocol.serve(server, received -> {});
      EchoRequests.serve(server);
      String address = PerfPeers.address(server);
      var remote = CommandFutures.await(client.connect(address), "connecting", TIMEOUT_S);
      for (int i = 0; i < 2; i++) {
        var substream =
            CommandFutures.await(client.open(remote, PerfProtocol.PROTOCOL), "opening", TIMEOUT_S);
        PerfProtocol.run(substream, TRANSFER_BYTES, TRANSFER_BYTES);
      }
      for (int concurrency : List.of(1, 64)) {
        EchoRequests.run(() -> client.open(remote, EchoRequests.PROTOCOL), REQUESTS, concurrency);
      }
      var dialers = new DialerPool(config);
      for (int i = 0; i < CONNECTIONS; i += DIALERS) {
        dialers.prepareDialers(DIALERS);
        dialers.runHandshakes(address, EchoRequests.PROTOCOL, EchoRequests::send);
      }
    }
  }

  /** Starts and stops a peer with an admin server, as {@code kaiku node} does. */
  private void serve(String seed) {
    admin.prepare();
    try (admin;
        var live = CommandPeer.start(Peer.builder().listen(CommandPeer.LOOPBACK).seeds(seed))) {
      admin.start(live, () -> true, TreeMap::new, List::of);
      live.announce(outputOptions.output(), true);
      admin.announce(outputOptions.output());
      SiteTraining.run(SITE_LOAD); // Its observers need the Kamon of the admin server.
    }
  }

  private static void publish(Peer from, Peer to) {
    var counter = new EventCounter();
    var subscription =
        EventBus.of(to).topic(TOPIC, Codec.bytes()).consumer().start(message -> counter.add());
    var topic = EventBus.of(from).topic(TOPIC, Codec.bytes());
    for (int i = 0; i < EVENTS; i++) {
      // Plain messages are trained too, because other implementations and overlay reports use them.
      var event = Bytes.utf8("event " + i);
      CompletionStage<?> result =
          i % 2 == 0 ? topic.publish(event, Meta.key("" + i)) : topic.raw().publish(event);
      CommandFutures.await(result, "publishing", TIMEOUT_S);
    }
    counter.await(EVENTS);
    subscription.close();
  }
}
