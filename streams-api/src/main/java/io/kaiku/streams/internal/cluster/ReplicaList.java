package io.kaiku.streams.internal.cluster;

import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Registration;
import io.kaiku.services.Services;
import io.kaiku.services.call.ReplicaMonitor;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.ReplicaWatch;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Replica;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.internal.flow.LatestByKey;
import io.kaiku.streams.internal.flow.PullSubscription;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Flow;

/** The replicas of a name that a {@link ReplicaMonitor} reports. */
public final class ReplicaList implements Replicas {
  /** The most changes that wait for a subscriber, which is far more than a directory has peers. */
  private static final int MAX_WAITING = 65_536;

  private final String name;
  private final Services services;
  private final Counters counters;
  private final ReplicaMonitor monitor;
  private final List<LatestByKey<Replica>> subscribers = new CopyOnWriteArrayList<>();
  private final List<Runnable> onClose = new CopyOnWriteArrayList<>();
  private volatile NavigableMap<String, Replica> replicas = Collections.emptyNavigableMap();
  private boolean hasJoined;
  private boolean isClosed;

  private ReplicaList(Peer peer, String name) {
    this.name = name;
    this.services = peer.runtime().services();
    this.counters = peer.counters("cluster");
    this.monitor =
        new ReplicaMonitor(
            services.environment(),
            name,
            protocol -> ServiceProtocols.asReplicaOf(protocol, name),
            this::onSighted);
  }

  /** Starts to watch the replicas of a name. */
  public static Replicas start(Peer peer, String name) {
    var list = new ReplicaList(peer, name);
    if (list.services.isStopped()) {
      throw new KaikuException.Stopped("watching the replicas of " + name);
    }
    for (Replica.State state : List.of(Replica.State.REACHABLE, Replica.State.UNREACHABLE)) {
      list.onClose.add(
          Metrics.gauge(
              MetricNames.CLUSTER,
              Map.of(
                  "peer",
                  Metrics.peerTag(peer.id()),
                  "name",
                  "replicas/" + name,
                  "what",
                  state.name().toLowerCase(Locale.ROOT)),
              () -> list.all().stream().filter(replica -> replica.state() == state).count()));
    }
    list.monitor.start();
    Registration atStop = list.services.onStop(list::close);
    list.onClose.add(atStop::close);
    return list;
  }

  private synchronized void onSighted(List<ReplicaMonitor.Sighted> sighted) {
    NavigableMap<String, Replica> before = replicas;
    NavigableMap<String, Replica> after = new TreeMap<>();
    for (ReplicaMonitor.Sighted each : sighted) {
      String id = each.peer().toString();
      Replica known = before.get(id);
      if (each.verdict() != ReplicaWatch.Verdict.UNKNOWN) {
        String service =
            Objects.requireNonNullElse(
                services.authorizer().serviceOf(each.peer()), known == null ? "" : known.service());
        after.put(
            id,
            new Replica(
                id,
                service,
                each.dataCentre(),
                each.verdict() == ReplicaWatch.Verdict.REACHABLE
                    ? Replica.State.REACHABLE
                    : Replica.State.UNREACHABLE));
      } else if (known != null) {
        after.put(id, known);
      }
    }
    replicas = after;
    before.values().stream()
        .filter(old -> !after.containsKey(old.id()))
        .map(old -> new Replica(old.id(), old.service(), old.dataCentre(), Replica.State.LEFT))
        .forEach(this::publish);
    after.values().stream()
        .filter(next -> !next.equals(before.get(next.id())))
        .forEach(this::publish);
  }

  private void publish(Replica change) {
    counters.count("replica." + change.state().name().toLowerCase(Locale.ROOT));
    for (LatestByKey<Replica> subscriber : subscribers) {
      if (subscriber.add(change.id(), change) > MAX_WAITING) {
        subscriber.end(
            new IllegalStateException(
                "a subscriber is more than " + MAX_WAITING + " replicas behind"));
      }
    }
  }

  @Override
  public List<Replica> all() {
    return List.copyOf(replicas.values());
  }

  @Override
  public Flow.Publisher<Replica> changes() {
    return subscriber -> {
      Objects.requireNonNull(subscriber, "subscriber");
      var unused = PullSubscription.start(subscribe(), subscriber);
    };
  }

  private synchronized LatestByKey<Replica> subscribe() {
    var changes = new LatestByKey<Replica>(all()::iterator, subscribers::remove);
    subscribers.add(changes);
    if (isClosed) {
      changes.end(null);
    }
    return changes;
  }

  @Override
  public synchronized Replicas join() {
    if (isClosed || services.isStopping()) {
      throw new KaikuException.Stopped("joining the replicas of " + name);
    }
    if (!hasJoined) {
      onClose.add(services.announce(ServiceProtocols.replicaOf(name)));
      hasJoined = true;
    }
    return this;
  }

  @Override
  public void close() {
    monitor.close();
    synchronized (this) {
      isClosed = true;
      onClose.forEach(Runnable::run);
      onClose.clear();
    }
    subscribers.forEach(subscriber -> subscriber.end(null));
  }
}
