package io.kaiku.keepergroup;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.FrameWriter;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Swarm;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Carries the requests to each peer on one substream, on which the responses return in order. */
final class SubstreamTransport implements RaftTransport {
  private static final int MAX_THREADS = 32;
  private static final long THREAD_IDLE_SECONDS = 30;

  /** The requests that arrive during a sync share the next one. */
  private static final FrameReader.Credit CREDIT =
      new FrameReader.Credit(
          RaftFrames.MAX_REQUEST_BYTES, RequestLink.MAX_CALLS, RatisSettings.APPEND_BYTES);

  private final Swarm swarm;
  private final Tools tools;
  private final Function<PeerId, @Nullable Denial> members;
  private final ByteBudget budget = new ByteBudget(8L * RaftFrames.MAX_REQUEST_BYTES);
  private final Map<PeerId, RequestLink> outbound = new ConcurrentHashMap<>();
  private final Map<PeerId, Substream> inbound = new ConcurrentHashMap<>();

  /** Ratis blocks inside monitors, which would pin a virtual thread before Java 24. */
  private final ExecutorService threads =
      new ThreadPoolExecutor(
          0,
          MAX_THREADS,
          THREAD_IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Thread.ofPlatform().daemon().name("kaiku-raft-responder-", 0).factory());

  private volatile Registration handler = () -> {};

  SubstreamTransport(Swarm swarm, Tools tools, Function<PeerId, @Nullable Denial> members) {
    this.swarm = swarm;
    this.tools = tools;
    this.members = members;
  }

  @Override
  public void listen(Responder responder) {
    handler =
        swarm.handle(List.of(GroupLogProvider.PROTOCOL), substream -> accept(substream, responder));
  }

  private void accept(Substream substream, Responder responder) {
    PeerId peer = substream.connection().remotePeer();
    if (!responder.accepts(peer)) {
      tools.log().note("raft.refused", peer, () -> "it is not a member of this keeper's group");
      substream.reset(ErrorCode.GATED);
      return;
    }
    Substream previous = inbound.put(peer, substream);
    if (previous != null) {
      previous.reset(ErrorCode.SUPPLANTED);
    }
    var unused = substream.closed().thenRun(() -> inbound.remove(peer, substream));
    new ResponseLink(substream, responder).start();
  }

  @Override
  public CompletableFuture<Bytes> call(PeerId to, List<Bytes> request) {
    if (threads.isShutdown()) {
      return CompletableFuture.failedFuture(new IOException("the log is closed"));
    }
    Denial denial = members.apply(to);
    if (denial != null) {
      return CompletableFuture.failedFuture(new IOException(denial.text()));
    }
    return outbound
        .computeIfAbsent(
            to,
            peer ->
                new RequestLink(peer, swarm, tools.alarms(), link -> outbound.remove(peer, link)))
        .call(request);
  }

  @Override
  public long receivedBytes(PeerId from) {
    return swarm.connections(from).stream().mapToLong(one -> one.stats().bytesIn()).sum();
  }

  @Override
  public void close() {
    handler.close();
    threads.shutdown();
    outbound.values().forEach(link -> link.onError(new IOException("the log is closed")));
    inbound.values().forEach(substream -> substream.reset(ErrorCode.SHUTDOWN));
  }

  /** Responds to the requests of one substream, on one thread at a time. */
  private final class ResponseLink implements FrameReader.Sink {
    private final Substream substream;
    private final Responder responder;
    private final Queue<Bytes> responses = new ConcurrentLinkedQueue<>();
    private final FrameWriter writer;
    private final FrameReader reader;

    /** The requests without a response. A thread works on them unless it is empty. */
    private final List<Bytes> waiting = new ArrayList<>();

    private volatile boolean isAborted;

    ResponseLink(Substream substream, Responder responder) {
      this.substream = substream;
      this.responder = responder;
      this.writer = new FrameWriter(substream.outbound(), responses::poll);
      this.reader = new FrameReader(CREDIT, budget, this);
    }

    void start() {
      writer.start();
      substream.inbound().subscribe(reader);
      var unused = substream.closed().thenRun(() -> abort(ErrorCode.NO_ERROR));
    }

    @Override
    public void onFrame(Bytes request) {
      if (members.apply(substream.connection().remotePeer()) != null) {
        abort(ErrorCode.GATED);
        reader.release(request.size());
        return;
      }
      synchronized (waiting) {
        waiting.add(request);
        if (waiting.size() > 1) {
          return;
        }
      }
      try {
        threads.execute(() -> respond(List.of(request)));
      } catch (RejectedExecutionException e) {
        abort(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
        respond(List.of(request));
      }
    }

    @Override
    public void onPartialFrame() {
      PeerId peer = substream.connection().remotePeer();
      if (members.apply(peer) == null) {
        responder.onReceiving(peer);
      }
    }

    /** Works until no request waits. After the substream has ended, it only releases them. */
    private void respond(List<Bytes> first) {
      for (List<Bytes> requests = first; !requests.isEmpty(); requests = release(requests)) {
        try {
          if (!isAborted) {
            PeerId peer = substream.connection().remotePeer();
            send(responder.respond(peer, requests, () -> substream.equals(inbound.get(peer))));
          }
        } catch (RuntimeException | Error e) {
          abort(ErrorCode.NO_ERROR);
          respond(requests);
          throw e;
        }
      }
    }

    private void send(List<Bytes> frames) {
      frames.forEach(frame -> responses.add(Varint.delimited(frame)));
      writer.wake();
      if (responses.size() > RequestLink.MAX_CALLS) {
        abort(ErrorCode.PROTOCOL_VIOLATION);
      }
    }

    /** Releases the oldest requests, and returns the others. */
    private List<Bytes> release(List<Bytes> done) {
      done.forEach(request -> reader.release(request.size()));
      synchronized (waiting) {
        waiting.subList(0, done.size()).clear();
        return List.copyOf(waiting);
      }
    }

    /** Stops reading at once, because a later response would be matched with the wrong request. */
    private void abort(ErrorCode code) {
      isAborted = true;
      reader.cancel();
      substream.reset(code);
    }

    @Override
    public void onComplete() {
      abort(ErrorCode.NO_ERROR);
    }

    @Override
    public void onError(Throwable cause) {
      abort(
          cause instanceof MalformedException
              ? ErrorCode.PROTOCOL_VIOLATION
              : ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
  }
}
