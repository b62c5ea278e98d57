package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Runs real Ratis servers in one JVM, on a network that can cut off members. */
final class TestGroup implements AutoCloseable {
  static final RatisSettings FAST = new RatisSettings(400, 700, 4 << 10);
  static final List<PeerId> PEERS =
      IntStream.range(0, 3).mapToObj(number -> TestKeeper.identity(number).peerId()).toList();

  final List<Member> members;

  private final RatisSettings settings;

  TestGroup(Path root, RatisSettings settings) {
    this.settings = settings;
    this.members =
        PEERS.stream()
            .map(id -> new Member(id, root.resolve("member," + PEERS.indexOf(id))))
            .toList();
  }

  /** Founds the group, and adds the other members one by one. */
  void start() {
    for (int count = 1; count <= members.size(); count++) {
      members.get(count - 1).open(count == 1);
      TestKeeper.setVoters(members.subList(0, count), members.subList(0, count));
    }
  }

  List<Member> without(Member member) {
    return members.stream().filter(other -> !other.equals(member)).toList();
  }

  Member leader() {
    return TestKeeper.leaderOf(members);
  }

  long commit(Bytes entry) {
    return TestKeeper.commit(
        members.stream().filter(member -> !member.isCutOff && !member.isStalled).toList(), entry);
  }

  long commit(String entry) {
    return commit(Bytes.utf8(entry));
  }

  /** Stops all members, and checks that no index has ever had two entries. */
  @Override
  public void close() {
    try (var threads = Executors.newCachedThreadPool()) {
      members.stream()
          .filter(member -> member.log != null)
          .forEach(member -> threads.execute(member.log::close));
    }
    Map<Long, Bytes> all = new HashMap<>();
    for (Member member : members) {
      member.requests.shutdown();
      assertThat(member.conflicts).isEmpty();
      member.entries.forEach(
          (index, entry) -> assertThat(all.computeIfAbsent(index, same -> entry)).isEqualTo(entry));
    }
  }

  final class Member extends TestKeeper implements RaftTransport {
    final FaultyVolume volume = new FaultyVolume();
    final LogDirectory directory;
    final AtomicLong receivedBytes = new AtomicLong();
    volatile boolean isCutOff;

    /** Whether the requests that it receives are those of the latest substream. */
    volatile boolean isCurrent = true;

    /** The speed at which it receives requests. */
    volatile int bytesPer20Ms = Integer.MAX_VALUE;

    volatile Consumer<Bytes> onSend = request -> {};

    /** Decides what becomes of each of its responses. */
    volatile Function<Bytes, CompletableFuture<Bytes>> onResponse =
        CompletableFuture::completedFuture;

    private final ExecutorService requests = Executors.newSingleThreadExecutor();
    private volatile Responder responder;

    Member(PeerId id, Path root) {
      super(id);
      this.directory = new LogDirectory(root, volume);
    }

    void open(boolean founds) {
      attach(
          RatisLog.open(
              directory,
              new RatisLog.Options(
                  id,
                  GROUP,
                  founds,
                  appliedIndex(),
                  settings,
                  Optional.of(directory.root().getParent())),
              this,
              this::wake));
      log.allow(Set.copyOf(PEERS));
    }

    Bytes respond(PeerId from, Bytes request) {
      return respond(from, List.of(request)).getFirst();
    }

    List<Bytes> respond(PeerId from, List<Bytes> consecutive) {
      consecutive.forEach(request -> receivedBytes.addAndGet(request.size()));
      return responder.respond(from, consecutive, () -> isCurrent);
    }

    @Override
    public void listen(Responder opened) {
      responder = opened;
    }

    @Override
    public CompletableFuture<Bytes> call(PeerId to, List<Bytes> parts) {
      Member target = members.get(PEERS.indexOf(to));
      Bytes request = Bytes.join(parts.toArray(Bytes[]::new));
      onSend.accept(request);
      if (isCutOff || target.isCutOff || target.responder == null) {
        return CompletableFuture.failedFuture(new IOException("it is cut off"));
      }
      var later = CompletableFuture.delayedExecutor(20, TimeUnit.MILLISECONDS, target.requests);
      CompletableFuture<?> transfer = CompletableFuture.completedFuture(true);
      for (int left = request.size(); left > target.bytesPer20Ms; left -= target.bytesPer20Ms) {
        transfer = transfer.thenRunAsync(() -> target.responder.onReceiving(id), later);
      }
      return transfer
          .thenApplyAsync(done -> target.respond(id, request), target.requests)
          .thenCompose(response -> target.onResponse.apply(response));
    }

    /** Members that are connected send pulses all the time. */
    @Override
    public long receivedBytes(PeerId from) {
      return isCutOff || members.get(PEERS.indexOf(from)).isCutOff ? 0 : System.nanoTime();
    }

    @Override
    public void close() {}
  }
}
