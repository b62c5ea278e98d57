package io.kaiku.streams.internal.spi;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.overlay.core.Durations;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.OperationReport;
import io.kaiku.streams.internal.spi.ServiceMap.Service;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ServiceMapTest {
  @Test
  void replicasAreSummedByTheirRatesAndAClaimedNameStaysApart() {
    ServiceMap map =
        ServiceMap.of(
            List.of(
                member("a", "pod-1"), member("b", "pod-2"), member("c", "orders"), member("s", "")),
            Map.of("a", calls(10_000, 900, 0, 1), "b", calls(100_000, 1_000, 50, 1_000)),
            Map.of("a", "orders", "b", "orders", "s", "stock")::get);

    assertThat(map.services())
        .containsExactly(
            new Service("orders", "eu", false, List.of("c"), 0),
            new Service("orders", "eu", true, List.of("a", "b"), 2),
            new Service("stock", "eu", true, List.of("s"), 0));
    assertThat(map.operations()).hasSize(1);
    var sum = map.operations().getFirst();
    assertThat(sum.service()).isEqualTo(1);
    assertThat(sum.servers()).containsExactly(2);
    assertThat(sum.perSecond()).isEqualTo(100);
    assertThat(sum.errorsPerSecond()).isEqualTo(0.5);
    assertThat(sum.p50Ms()).isBetween(0.9, 1.1);
    assertThat(sum.p99Ms()).isBetween(900.0, 1_100.0);
  }

  @Test
  void aFullMapSaysSo() {
    var members =
        IntStream.rangeClosed(0, ServiceMap.MAX_OPERATIONS)
            .mapToObj(i -> member("p" + i, "s" + i))
            .toList();
    var reports = members.stream().collect(Collectors.toMap(Member::id, it -> calls(1, 1, 0, 1)));

    ServiceMap map = ServiceMap.of(members, reports, id -> null);

    assertThat(map.operations()).hasSize(ServiceMap.MAX_OPERATIONS);
    assertThat(map.operationsOmitted()).isTrue();
  }

  private static OperationReport calls(long periodMs, long count, long errors, long millis) {
    var key = new OperationReport.Key("call", "Stock", "reserve", "eu");
    var durations = new Durations(Durations.bucketOf(millis * 1_000_000), List.of(count));
    var entry = new OperationReport.Entry(key, List.of("s", "gone"), errors, durations);
    return new OperationReport(periodMs, List.of(entry), false);
  }

  private static Member member(String id, String name) {
    return new Member(
        id, name, "eu", "", true, 1L, List.of(), List.of(), List.of(), List.of(), List.of());
  }
}
