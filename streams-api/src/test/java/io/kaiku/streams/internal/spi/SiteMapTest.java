package io.kaiku.streams.internal.spi;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.overlay.core.MemberStatus.Link;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.SiteStatus;
import io.kaiku.overlay.core.SiteStatus.BorderLink;
import io.kaiku.overlay.core.SiteStatus.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SiteMapTest {
  private final List<Member> members = new ArrayList<>();
  private final Map<String, SiteStatus> statuses = new HashMap<>();

  /** Adds a member, whose ID has its label before the hyphen. */
  private void add(String id, SiteStatus status, String transport, String... connected) {
    var links = Stream.of(connected).map(to -> new Link(to, true, transport, 1.0, 0, 0, null));
    String label = id.substring(0, id.indexOf('-'));
    members.add(
        new Member(
            id,
            id,
            label,
            "",
            true,
            1L,
            List.of(),
            List.of(),
            links.toList(),
            List.of(),
            List.of()));
    statuses.put(id, status);
  }

  private List<String> paths() {
    return SiteMap.of(members, statuses).sites().stream().map(SiteMap.Path::describe).toList();
  }

  @Test
  void connectionsShowThePathsOfANetworkWithoutBorderNodes() {
    add("eu-1", SiteStatus.NONE, "tcp", "us-1", "-command");
    add("us-1", SiteStatus.NONE, "relay", "eu-1");
    add("ap-1", SiteStatus.NONE, "tcp", "-command");
    add("-command", SiteStatus.NONE, "tcp", "eu-1", "ap-1");

    assertThat(paths())
        .hasSize(6)
        .contains(
            "eu reaches us directly",
            "us reaches eu through relays",
            "ap does not reach eu: there is no connection between them");
  }

  @Test
  void failedDialsOutweighTheConnectionBetweenTheSeeds() {
    var failing = new SiteStatus(false, 0, List.of(), List.of(), List.of("us"));
    add("eu-1", SiteStatus.NONE, "tcp", "us-1");
    add("eu-2", failing, "tcp", "eu-1");
    add("eu-3", failing, "tcp", "eu-1");
    add("us-1", SiteStatus.NONE, "tcp", "eu-1");

    assertThat(paths())
        .containsExactly(
            "eu does not reach us: 2 peers cannot connect to running peers there",
            "us reaches eu directly");
  }

  @Test
  void borderNodeShowsDetoursAndSitesThatAreCutOff() {
    var links =
        List.of(
            new BorderLink("eu-2", "eu", true, 0.1, 5),
            new BorderLink("us-1", "us", true, 80.0, 9),
            new BorderLink("sa-1", "sa", false, null, 0));
    var paths = List.of(new Path("ap", List.of("us")), new Path("us", List.of()));
    add("eu-1", new SiteStatus(true, 7, links, paths, List.of()), "tcp", "us-1");

    assertThat(paths())
        .containsExactly(
            "eu reaches ap through border nodes, by way of us",
            "eu does not reach sa: there is no connection between them",
            "eu reaches us through border nodes");
    assertThat(SiteMap.of(members, statuses).borders())
        .containsExactly(
            new SiteMap.Border(
                "eu-1",
                7,
                List.of(
                    new SiteMap.Link("us-1", "us", true, 80.0, 9),
                    new SiteMap.Link("sa-1", "sa", false, null, 0))));
  }

  @Test
  void numberOfDataCentresIsBounded() {
    for (int i = 0; i < 100; i++) {
      add("dc" + i + "-1", SiteStatus.NONE, "tcp");
    }

    assertThat(paths()).hasSize(32 * 31);
  }
}
