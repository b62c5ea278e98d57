package io.kaiku.telemetry.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import io.kaiku.telemetry.core.prio3.Forgery;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/** A task and its two machines, which a test drives step by step. Messages pass the codec. */
final class TaskFixture {
  static final long PERIOD_MS = 600_000;

  /** The period in which the fixture starts. */
  static final long PERIOD = 1_000;

  /** With this epsilon, the noise of a count exceeds 2 about twice in a million. */
  static final int LITTLE_NOISE = 10_000;

  /** Stands in for the helper. */
  interface Helper {
    TelemetryMessage respond(TelemetryMessage request) throws Exception;
  }

  final SplittableRandom random;
  final TaskConfig task;
  final AggregatorKeys leaderKeys;
  final AggregatorKeys helperKeys;
  final SimDisk leaderDisk;
  SimDisk helperDisk;
  long nowMs = PERIOD * PERIOD_MS;
  TelemetryEvent.LeaderState state;

  private final Deque<Out.Ask<TelemetryMessage, TelemetryCommand, TelemetryEvent>> requests =
      new ArrayDeque<>();
  private LeaderMachine leader;
  private HelperMachine helper;
  private boolean resumeIsDue;
  private int senders;

  TaskFixture(long seed, TaskParameters parameters) throws IOException, MalformedException {
    random = new SplittableRandom(seed);
    Identity leaderKey = Identity.generate(KeyType.ED25519, random);
    Identity helperKey = Identity.generate(KeyType.ED25519, random);
    task =
        TaskConfig.create(
            parameters,
            AggregatorConfig.of(leaderKey, Multiaddr.of("/dns/leader.example.org/tcp/4001")),
            AggregatorConfig.of(helperKey, Multiaddr.of("/dns/helper.example.org/tcp/4001")),
            random);
    leaderKeys = new AggregatorKeys(task, leaderKey);
    helperKeys = new AggregatorKeys(task, helperKey);
    leaderDisk = new SimDisk(random.split());
    helperDisk = new SimDisk(random.split());
    restartLeader();
    restartHelper();
  }

  static TaskParameters parameters(int buckets, int minBatch, int maxBatch, int epsilonMillis) {
    List<String> labels =
        IntStream.range(0, buckets)
            .mapToObj(i -> i == buckets - 1 ? TaskParameters.UNKNOWN : "b" + i)
            .toList();
    return new TaskParameters("test", labels, PERIOD_MS / 1_000, minBatch, maxBatch, epsilonMillis);
  }

  void restartLeader() throws IOException {
    requests.clear();
    resumeIsDue = false;
    leader = new LeaderMachine(List.of(leaderKeys), leaderDisk, random);
    step(leader, new In.Do<>(new TelemetryCommand.Start()));
  }

  void restartHelper() throws IOException {
    helper = new HelperMachine(List.of(helperKeys), helperDisk, random, nowMs);
  }

  long period() {
    return nowMs / PERIOD_MS;
  }

  /** Returns a valid report for the current period. */
  Upload report(int bucket) {
    return upload(SealedReport.of(task, period(), bucket, random));
  }

  /** Returns a well-sealed report of any vector. */
  Upload forgery(long... values) {
    Bytes nonce = TaskConfig.randomBytes(16, random);
    int length = task.parameters().buckets().size();
    var shares =
        Forgery.of(task.prio3(), length, nonce, TaskConfig.randomBytes(128, random), values);
    return upload(SealedReport.seal(task, period(), nonce, shares, random));
  }

  Upload upload(SealedReport report) {
    return new Upload(task.id(), period(), report.encode());
  }

  /** Sends a request to the leader, from a new PeerId. */
  TelemetryMessage toLeader(TelemetryMessage request) throws MalformedException {
    return toLeader(SimPeer.numbered(senders++), request);
  }

  TelemetryMessage toLeader(PeerId from, TelemetryMessage request) throws MalformedException {
    return request(leader, from, request);
  }

  /** Sends a request to the helper, as the leader. */
  TelemetryMessage toHelper(TelemetryMessage request) throws MalformedException {
    return toHelper(task.leader().peer(), request);
  }

  TelemetryMessage toHelper(PeerId from, TelemetryMessage request) throws MalformedException {
    return request(helper, from, request);
  }

  /** Advances the clock to the time at which the leader closes the current period. */
  void closePeriod() {
    nowMs = task.parameters().closeMs(period());
    tick();
  }

  void tick() {
    step(leader, new In.Fired<>(new TelemetryCommand.Tick(task)));
  }

  /** Fires the leader's back-off timer if it is set, and responds until the leader stops. */
  void aggregate(Helper responder) throws Exception {
    if (resumeIsDue) {
      resumeIsDue = false;
      step(leader, new In.Fired<>(new TelemetryCommand.Resume(task)));
    }
    while (!requests.isEmpty()) {
      var request = requests.remove();
      step(leader, new In.Answered<>(request.exchange(), responder.respond(request.question())));
    }
  }

  /** Closes the period, aggregates it with the real helper, and returns the newest result. */
  BatchResult collect() throws Exception {
    closePeriod();
    aggregate(this::toHelper);
    return state.results().getFirst();
  }

  private TelemetryMessage request(TelemetryMachine to, PeerId from, TelemetryMessage request)
      throws MalformedException {
    TelemetryMessage decoded = TelemetryCodec.decodeRequest(TelemetryCodec.encode(request));
    TelemetryMessage response = step(to, new In.Asked<>(from, 1, decoded)).getFirst();
    return TelemetryCodec.decodeResponse(TelemetryCodec.encode(response));
  }

  /** Runs one step, and returns its responses. */
  private List<TelemetryMessage> step(
      TelemetryMachine machine, In<TelemetryCommand, TelemetryMessage, TelemetryCommand> in) {
    var out = new Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent>();
    machine.handle(in, nowMs, out);
    List<TelemetryMessage> responses = new ArrayList<>();
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.Reply(long exchange, var response) -> responses.add(response);
        case Out.Ask<TelemetryMessage, TelemetryCommand, TelemetryEvent> ask -> requests.add(ask);
        case Out.Emit(TelemetryEvent.LeaderState newState) -> state = newState;
        case Out.After(long delayMs, TelemetryCommand.Resume resume) -> resumeIsDue = true;
        default -> {}
      }
    }
    return responses;
  }
}
