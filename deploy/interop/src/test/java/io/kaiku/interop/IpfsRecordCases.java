package io.kaiku.interop;

import static io.kaiku.interop.DhtCases.CLIENT;
import static io.kaiku.interop.DhtCases.KAIKU_SERVER;
import static io.kaiku.interop.DhtCases.SERVER;
import static io.kaiku.interop.DhtCases.assertKaikuResult;
import static io.kaiku.interop.DhtCases.awaitForeignResult;
import static io.kaiku.interop.DhtCases.joining;
import static io.kaiku.interop.DhtCases.retry;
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
  /**
   * A number of providers that, at about 50 bytes each, exceeds Kaiku's size limit for reading one
   * response.
   */
  private static final int MANY_PROVIDERS = 8_000;

  private IpfsRecordCases() {}

  static List<InteropCase> cases() {
    return List.of(
        new InteropCase("go", "we-dial", "dht-ipns", IpfsRecordCases::ipnsOnForeignServer),
        new InteropCase("go", "they-dial", "dht-ipns", IpfsRecordCases::ipnsOnKaikuServer),
        new InteropCase("go", "we-dial", "dht-cid", IpfsRecordCases::providersOnForeignServer));
  }

  private static String ipnsOnForeignServer() {
    try (var server = PeerProcess.foreignListener("go", SERVER)) {
      JsonNode signed = sign(server, 1, "/ipns/first.example");
      String name = signed.path("name").asText();
      String record = signed.path("record").asText();
      Path file = Files.createTempFile("kaiku-interop", ".ipns-record");
      file.toFile().deleteOnExit();
      Files.write(file, Base64.getDecoder().decode(record));

      retry(
          () ->
              assertKaikuResult(
                  server, "took", "1", "put", "/ipns/" + name, "--file", file.toString()));
      awaitForeignResult(server, "dht-ipns-resolve " + name, "path", "/ipns/first.example");
      retry(() -> assertKaikuResult(server, "base64", record, "get", "/ipns/" + server.peerId()));
      return "a go-libp2p record, stored and fetched by Kaiku";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String ipnsOnKaikuServer() {
    try (var server = PeerProcess.kaikuNode(KAIKU_SERVER);
        var owner = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)));
        var reader = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)))) {
      owner.await("a connection", is("identified"));
      reader.await("a connection", is("identified"));
      for (int sequence = 1; sequence <= 2; sequence++) {
        String path = "/ipns/version-" + sequence + ".example";
        JsonNode signed = sign(owner, sequence, path);
        String name = signed.path("name").asText();
        retry(
            () -> {
              awaitForeignResult(
                  owner,
                  "dht-ipns-publish " + name + " " + signed.path("record").asText(),
                  "ok",
                  "true");
              awaitForeignResult(reader, "dht-ipns-resolve " + name, "path", path);
            });
      }
      return "a record and its update, resolved by another go-libp2p client";
    }
  }

  private static JsonNode sign(PeerProcess owner, int sequence, String path) {
    return awaitForeignResult(owner, "dht-ipns-record " + sequence + " " + path, "ok", "true");
  }

  private static String providersOnForeignServer() {
    try (var server = PeerProcess.foreignListener("go", SERVER);
        var provider = PeerProcess.foreignListener("go", joining(CLIENT, List.of(server)))) {
      provider.await("a connection", is("identified"));
      String cid =
          awaitForeignResult(provider, "dht-provide song", "ok", "true").path("cid").asText();
      retry(() -> assertKaikuResult(server, "peerId", provider.peerId(), "find-providers", cid));

      awaitForeignResult(server, "dht-add-providers song " + MANY_PROVIDERS, "ok", "true");
      try (var search = DhtCases.command(server, "find-providers", cid, "--count", "200")) {
        search.awaitCount("a provider", 200, is("provider"));
        search.awaitSuccess();
      }

      try (var notListening = DhtCases.command(server, "provide", "film")) {
        notListening.require(
            notListening.await("provided", is("provided")).path("told").asInt(-1) == 0,
            "reports a provider without addresses as stored");
      }
      return "providers by CID, also 200 of " + MANY_PROVIDERS + "; none without an address";
    }
  }
}
