package io.kaiku.interop;

import static io.kaiku.interop.DhtCases.CLIENT;
import static io.kaiku.interop.DhtCases.OUR_SERVER;
import static io.kaiku.interop.DhtCases.SERVER;
import static io.kaiku.interop.DhtCases.found;
import static io.kaiku.interop.DhtCases.joining;
import static io.kaiku.interop.DhtCases.patiently;
import static io.kaiku.interop.DhtCases.told;
import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;

/** IPNS records, CIDs and provider records, exchanged with go-libp2p-kad-dht. */
final class IpfsRecordCases {
  /** With about 50 bytes each, their response is longer than what we read of one. */
  private static final int MANY_PROVIDERS = 8_000;

  private IpfsRecordCases() {}

  static List<InteropCase> cases() {
    return List.of(
        new InteropCase("go", "we-dial", "dht-ipns", IpfsRecordCases::ipnsOnTheirServer),
        new InteropCase("go", "they-dial", "dht-ipns", IpfsRecordCases::ipnsOnOurServer),
        new InteropCase("go", "we-dial", "dht-cid", IpfsRecordCases::providersOnTheirServer));
  }

  private static String ipnsOnTheirServer() {
    try (var server = PeerProcess.foreignListener("go", SERVER)) {
      JsonNode signed = sign(server, 1, "/ipns/first.example");
      String name = signed.path("name").asText();
      String record = signed.path("record").asText();
      Path file = Files.createTempFile("kaiku-interop", ".ipns-record");
      file.toFile().deleteOnExit();
      Files.write(file, Base64.getDecoder().decode(record));

      patiently(
          () -> found(server, "took", "1", "put", "/ipns/" + name, "--file", file.toString()));
      told(server, "dht-ipns-resolve " + name, "path", "/ipns/first.example");
      patiently(() -> found(server, "base64", record, "get", "/ipns/" + server.peerId()));
      return "their record, stored and fetched by us";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String ipnsOnOurServer() {
    try (var server = PeerProcess.ourNode(OUR_SERVER);
        var owner = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)));
        var reader = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)))) {
      owner.await("a connection", is("identified"));
      reader.await("a connection", is("identified"));
      for (int sequence = 1; sequence <= 2; sequence++) {
        String path = "/ipns/version-" + sequence + ".example";
        JsonNode signed = sign(owner, sequence, path);
        String name = signed.path("name").asText();
        patiently(
            () -> {
              told(
                  owner,
                  "dht-ipns-publish " + name + " " + signed.path("record").asText(),
                  "ok",
                  "true");
              told(reader, "dht-ipns-resolve " + name, "path", path);
            });
      }
      return "a record and its update, resolved by another of their clients";
    }
  }

  private static JsonNode sign(PeerProcess owner, int sequence, String path) {
    return told(owner, "dht-ipns-record " + sequence + " " + path, "ok", "true");
  }

  private static String providersOnTheirServer() {
    try (var server = PeerProcess.foreignListener("go", SERVER);
        var provider = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)))) {
      provider.await("a connection", is("identified"));
      String cid = told(provider, "dht-provide song", "ok", "true").path("cid").asText();
      patiently(() -> found(server, "peerId", provider.peerId(), "find-providers", cid));

      told(server, "dht-add-providers song " + MANY_PROVIDERS, "ok", "true");
      try (var search = DhtCases.command(server, "find-providers", cid, "--count", "200")) {
        search.awaitCount("a provider", 200, is("provider"));
        search.awaitSuccess();
      }

      try (var notListening = DhtCases.command(server, "provide", "film")) {
        if (notListening.await("provided", is("provided")).path("told").asInt(-1) != 0) {
          throw notListening.failed("reports a provider without addresses as stored");
        }
      }
      return "providers by CID, also 200 of " + MANY_PROVIDERS + "; none without an address";
    }
  }
}
