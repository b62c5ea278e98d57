package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.overlay.core.Durations;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.OperationReport;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The services of a network and their recent operations, summed over the replicas in each data
 * centre. The names of the components are JSON fields of the admin API.
 *
 * @param operationsOmitted whether a member or this map had more operations than fit
 */
public record ServiceMap(
    List<Service> services, List<Operations> operations, boolean operationsOmitted) {
  /** The map of a network from which there are no reports. */
  public static final ServiceMap EMPTY = new ServiceMap(List.of(), List.of(), false);

  static final int MAX_OPERATIONS = 1_000;

  /** A first report can cover so short a time that one operation would be a high rate. */
  private static final long MIN_PERIOD_MS = 1_000;

  /**
   * The replicas of a service in one data centre.
   *
   * @param verified whether the name is from their certificates, and not their own choice
   * @param observed how many of the peers report their operations
   */
  public record Service(
      String name, String dataCentre, boolean verified, List<String> peers, long observed) {}

  /**
   * The operations of one service that have the same {@link OperationReport.Key}.
   *
   * @param service an index into the services, like each of the {@code servers}
   */
  public record Operations(
      int service,
      String operation,
      String destination,
      String name,
      String serverDataCentre,
      Set<Integer> servers,
      double perSecond,
      double errorsPerSecond,
      @Nullable Double p50Ms,
      @Nullable Double p99Ms) {}

  private record Label(String name, String dataCentre, boolean verified) {
    static final Comparator<Label> ORDER =
        Comparator.comparing(Label::name)
            .thenComparing(Label::dataCentre)
            .thenComparing(Label::verified);
  }

  /** An entry of one replica, and the factor that turns its counts into rates. */
  private record Part(OperationReport.Entry entry, double perSecond) {}

  /**
   * Reports the map with each snapshot of the overlay monitor, which must be enabled.
   *
   * @param verifiedName returns the service in the certificate of a peer, or null
   */
  public static Registration watch(
      Peer peer, Function<String, @Nullable String> verifiedName, Consumer<ServiceMap> watcher) {
    return peer.runtime()
            .overlayService()
            .watch(view -> watcher.accept(of(view.peers(), view.operations(), verifiedName)))
        ::close;
  }

  /**
   * Sums the reports of some members.
   *
   * @param verifiedName returns the service in the certificate of a peer, or null
   */
  static ServiceMap of(
      List<Member> members,
      Map<String, OperationReport> reports,
      Function<String, @Nullable String> verifiedName) {
    List<Service> services = servicesOf(members, reports, verifiedName);
    Map<String, Integer> indexOfPeer = new HashMap<>();
    for (int index = 0; index < services.size(); index++) {
      for (String peer : services.get(index).peers) {
        indexOfPeer.put(peer, index);
      }
    }
    List<Operations> all = new ArrayList<>();
    for (int index = 0; index < services.size(); index++) {
      for (List<Part> parts : partsOf(services.get(index), reports).values()) {
        all.add(sum(index, parts, indexOfPeer));
      }
    }
    all.sort(
        Comparator.comparingDouble(Operations::errorsPerSecond)
            .thenComparingDouble(Operations::perSecond)
            .reversed());
    return new ServiceMap(
        services,
        all.stream().limit(MAX_OPERATIONS).toList(),
        all.size() > MAX_OPERATIONS
            || reports.values().stream().anyMatch(OperationReport::omitted));
  }

  private static List<Service> servicesOf(
      List<Member> members,
      Map<String, OperationReport> reports,
      Function<String, @Nullable String> verifiedName) {
    Map<Label, List<String>> replicas = new TreeMap<>(Label.ORDER);
    for (Member member : members) {
      String verified = verifiedName.apply(member.id());
      Label label =
          verified == null || verified.equals(ServiceNames.DEFAULT)
              ? new Label(member.name(), member.dataCentre(), /* verified= */ false)
              : new Label(verified, member.dataCentre(), /* verified= */ true);
      replicas.computeIfAbsent(label, first -> new ArrayList<>()).add(member.id());
    }
    List<Service> services = new ArrayList<>();
    replicas.forEach(
        (label, peers) -> {
          long observed = peers.stream().filter(reports::containsKey).count();
          services.add(new Service(label.name, label.dataCentre, label.verified, peers, observed));
        });
    return services;
  }

  private static Map<OperationReport.Key, List<Part>> partsOf(
      Service service, Map<String, OperationReport> reports) {
    Map<OperationReport.Key, List<Part>> parts = new LinkedHashMap<>();
    for (String peer : service.peers) {
      OperationReport report = reports.get(peer);
      if (report != null) {
        double perSecond = 1e3 / Math.max(MIN_PERIOD_MS, report.periodMs());
        for (OperationReport.Entry entry : report.entries()) {
          parts
              .computeIfAbsent(entry.key(), first -> new ArrayList<>())
              .add(new Part(entry, perSecond));
        }
      }
    }
    return parts;
  }

  private static Operations sum(int service, List<Part> parts, Map<String, Integer> indexOfPeer) {
    double[] rates = new double[Durations.BUCKETS];
    double errors = 0;
    Set<Integer> servers = new TreeSet<>();
    for (Part part : parts) {
      part.entry.durations().addTo(rates, part.perSecond);
      errors += part.perSecond * part.entry.errors();
      part.entry.servers().stream()
          .map(indexOfPeer::get)
          .filter(Objects::nonNull)
          .forEach(servers::add);
    }
    OperationReport.Key key = parts.getFirst().entry.key();
    return new Operations(
        service,
        key.operation(),
        key.destination(),
        key.name(),
        key.serverDataCentre(),
        servers,
        // Errors are exact, while a high rate is estimated from a sample.
        Math.max(errors, Arrays.stream(rates).sum()),
        errors,
        Durations.percentileMs(rates, 50),
        Durations.percentileMs(rates, 99));
  }
}
