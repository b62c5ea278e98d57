package io.kaiku.natlab;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.SplittableRandom;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.jspecify.annotations.Nullable;

/** A peer of {@link RoamingCase}. It echoes resumable substreams, and opens one on command. */
public final class RoamingProcess {
  private static final String PROTOCOL = "/natlab/echo";
  private static final int CHUNK_BYTES = 4 << 10;
  private static final int CHUNKS_PER_SECOND = 100;

  private final Peer peer;
  private final SplittableRandom random = new SplittableRandom(1);
  private final MessageDigest sentHash = sha256();
  private final MessageDigest echoedHash = sha256();
  private volatile boolean finishing;

  // The following fields are guarded by this object.
  private long sent;
  private long echoed;
  private long lastEchoNanos = System.nanoTime();
  private long longestPauseNanos;
  private long mark = Long.MAX_VALUE;

  private RoamingProcess(Peer peer) {
    this.peer = peer;
  }

  /** Starts a peer at the listen address in the first argument. */
  public static void main(String[] arguments) {
    Peer peer = Peer.builder().listen(arguments[0]).startBlocking();
    var unused =
        peer.acceptResumable(
            substream -> substream.publisherInPlace().subscribe(substream.subscriber()), PROTOCOL);
    Lab.emit("ready", Map.of("peerId", peer.id().toString()));
    Lab.handleCommands(new RoamingProcess(peer)::execute);
  }

  private void execute(String[] words) {
    switch (words[0]) {
      case "connect" -> {
        peer.connect(words[1]).toCompletableFuture().join();
        Lab.emit("connected", Map.of());
      }
      case "open" -> transfer(Multiaddr.of("/p2p/" + words[1]).peerId().orElseThrow());
      case "mark" -> mark();
      case "finish" -> finishing = true;
      default -> throw new IllegalArgumentException("unknown command " + words[0]);
    }
  }

  private void transfer(PeerId other) {
    PeerSubstream substream = peer.openResumable(other, PROTOCOL).toCompletableFuture().join();
    var unused =
        Source.repeat(CHUNK_BYTES)
            .throttle(CHUNKS_PER_SECOND, Duration.ofSeconds(1))
            .takeWhile(size -> !finishing)
            .map(this::nextChunk)
            .via(substream.flow())
            .runForeach(this::onEcho, peer.system())
            .whenComplete((done, failure) -> onEnd(failure));
  }

  private synchronized ByteString nextChunk(int size) {
    byte[] chunk = new byte[size];
    random.nextBytes(chunk);
    sentHash.update(chunk);
    sent += size;
    return ByteString.fromArrayUnsafe(chunk);
  }

  private synchronized void mark() {
    mark = sent;
  }

  private synchronized void onEcho(ByteString chunk) {
    long nowNanos = System.nanoTime();
    longestPauseNanos = Math.max(longestPauseNanos, nowNanos - lastEchoNanos);
    lastEchoNanos = nowNanos;
    echoedHash.update(chunk.toArray());
    echoed += chunk.size();
    if (echoed > mark) {
      Lab.emit("echoed", Map.of("pauseMs", longestPauseNanos / 1_000_000));
      mark = Long.MAX_VALUE;
      longestPauseNanos = 0;
    }
  }

  private synchronized void onEnd(@Nullable Throwable failure) {
    if (failure != null) {
      System.err.println("the transfer has failed: " + failure);
      System.exit(1);
    }
    HexFormat hex = HexFormat.of();
    Lab.emit(
        "finished",
        Map.of(
            "bytes",
            echoed,
            "sent",
            hex.formatHex(sentHash.digest()),
            "echoed",
            hex.formatHex(echoedHash.digest())));
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
