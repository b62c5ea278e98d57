package io.kaiku.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.overlay.core.Durations;
import io.kaiku.overlay.core.EventMetadata;
import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.MemberStatus.Limit;
import io.kaiku.overlay.core.MemberStatus.Link;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.MemberStatus.Membership;
import io.kaiku.overlay.core.MemberStatus.TraceEvent;
import io.kaiku.overlay.core.OperationReport;
import io.kaiku.overlay.core.SiteStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.IntStream;
import java.util.zip.DeflaterOutputStream;
import org.junit.jupiter.api.Test;

class StatusCodecTest {
  private static final String AUTHOR = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

  @Test
  void reportIsTruncatedAndSanitised() throws MalformedException {
    var link =
        new Link(
            "\u202e" + "p".repeat(99), true, "tcp", Double.NaN, -1, Long.MAX_VALUE, Double.NaN);
    var topic =
        new Membership(
            "t\n",
            true,
            Collections.nCopies(99, "m"),
            Long.MAX_VALUE,
            0,
            0,
            -1,
            Long.MAX_VALUE,
            3,
            0);
    var member =
        new Member(
            "other peer id",
            "\u001b[31m" + "n".repeat(999),
            "eu",
            "v".repeat(999),
            false,
            -5L,
            Collections.nCopies(999, "a"),
            Collections.nCopies(999, "p"),
            Collections.nCopies(999, link),
            Collections.nCopies(99, topic),
            Collections.nCopies(99, new Limit("memory\n", -1, Long.MAX_VALUE)));
    var headers = new LinkedHashMap<String, String>();
    headers.put("traceparent", "t".repeat(999));
    IntStream.range(0, 9).forEach(i -> headers.put("secret\n" + i, "a password"));
    var metadata = new EventMetadata("00", -1, "\u001b" + "k".repeat(999), "s\n", headers);
    var sightings =
        IntStream.range(0, 250)
            .mapToObj(
                i ->
                    new TraceEvent(
                        "e",
                        "orders",
                        "p",
                        "v",
                        Double.POSITIVE_INFINITY,
                        i / 25 == 7 ? metadata : null))
            .toList();
    var site =
        new SiteStatus(
            true,
            -1,
            Collections.nCopies(99, new SiteStatus.BorderLink("p\n", "us\n", true, -1.0, -1)),
            Collections.nCopies(99, new SiteStatus.Path("ap\n", Collections.nCopies(9, "us\n"))),
            Collections.nCopies(99, "sa\n"));
    var entry =
        new OperationReport.Entry(
            new OperationReport.Key("call\n", "d".repeat(999), "n\n", "us\n"),
            Collections.nCopies(9, "p\n"),
            -1,
            new Durations(999, List.of(-1L, 2L)));
    var operations = new OperationReport(0, Collections.nCopies(99, entry), false);
    Bytes sent = StatusCodec.encode(new MemberStatus(member, 1, -1, sightings, site, operations));

    MemberStatus status = StatusCodec.parse(PeerId.parse(AUTHOR), StatusCodec.inflate(sent));
    Member read = status.member();
    assertThat(read.id()).isEqualTo(AUTHOR);
    assertThat(read.name()).startsWith("[31mnnn").hasSize(64);
    assertThat(read.version()).hasSize(512);
    assertThat(read.reports()).isTrue();
    assertThat(read.startedMs()).isZero();
    assertThat(read.addresses()).hasSize(16);
    assertThat(read.protocols()).hasSize(64);
    assertThat(read.limits()).hasSize(8).containsOnly(new Limit("memory", 0, 1L << 52));
    assertThat(read.connections()).hasSize(100);
    assertThat(read.connections().getFirst())
        .isEqualTo(new Link("p".repeat(64), true, "tcp", 0.0, 0, 1L << 52, null));
    assertThat(read.topics()).hasSize(50);
    assertThat(read.topics().getFirst().name()).isEqualTo("t");
    assertThat(read.topics().getFirst().mesh()).hasSize(32);
    assertThat(status.site())
        .isEqualTo(
            new SiteStatus(
                true,
                0,
                Collections.nCopies(64, new SiteStatus.BorderLink("p", "us", true, 0.0, 0)),
                Collections.nCopies(32, new SiteStatus.Path("ap", Collections.nCopies(4, "us"))),
                Collections.nCopies(32, "sa")));
    var clean =
        new OperationReport.Entry(
            new OperationReport.Key("call", "d".repeat(256), "n", "us"),
            Collections.nCopies(4, "p"),
            0,
            new Durations(127, List.of(0L)));
    assertThat(status.operations())
        .isEqualTo(new OperationReport(1, Collections.nCopies(64, clean), true));
    assertThat(status.everyMs()).isEqualTo(1);
    assertThat(status.sightings()).hasSize(200).allMatch(one -> one.atMs() == 0);
    assertThat(read.topics().getFirst())
        .extracting(Membership::gaps, Membership::repaired, Membership::unrecovered)
        .containsExactly(0L, 1L << 52, 3L);
    assertThat(status.sightings()).filteredOn(one -> one.metadata() != null).hasSize(20);
    var kept = new LinkedHashMap<String, String>();
    kept.put("traceparent", "t".repeat(128));
    IntStream.range(0, 7).forEach(i -> kept.put("secret" + i, ""));
    assertThat(status.sightings().getLast().metadata())
        .isEqualTo(new EventMetadata("00", 0, "k".repeat(128), "s", kept));
  }

  @Test
  void malformedReportsAreRejected() throws IOException {
    var compressed = new ByteArrayOutputStream();
    try (var deflater = new DeflaterOutputStream(compressed)) {
      deflater.write(new byte[10_000_000]);
    }
    assertThatThrownBy(() -> StatusCodec.inflate(Bytes.wrap(compressed.toByteArray())))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("at most");
    for (String malformed :
        List.of("", "{}", "null", "[]", "{\"member\":{}}", "{\"sightings\":[null]}")) {
      assertThatThrownBy(() -> StatusCodec.parse(PeerId.parse(AUTHOR), Bytes.utf8(malformed)))
          .isInstanceOf(MalformedException.class);
    }
    assertThatThrownBy(() -> StatusCodec.inflate(Bytes.utf8("{}")))
        .isInstanceOf(MalformedException.class);
  }
}
