package io.kaiku.architecture.certificates;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.TrustFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.helpers.NOPLogger;

/** The trust of a peer that has the files of a directory, and no network. */
record LocalPeer(TrustFiles files, PeerTrust trust) {
  private static final Config DEFAULTS = ConfigFactory.load().getConfig("kaiku.trust");

  static LocalPeer start(Holder holder, Path directory) throws IOException {
    holder.write(directory);
    return start(directory, Map.of());
  }

  static LocalPeer start(Path directory, Map<String, ?> settings) {
    TrustFiles files =
        TrustFiles.read(
                ConfigFactory.parseMap(settings)
                    .withValue("directory", ConfigValueFactory.fromAnyRef(directory.toString()))
                    .withFallback(DEFAULTS))
            .orElseThrow();
    var clock = new AnchoredClock(0, () -> 0);
    var tools =
        new Tools(
            clock,
            new SecureRandom(),
            (name, times) -> {},
            (delayMs, task) -> () -> {},
            new RateLimitedLog(NOPLogger.NOP_LOGGER, clock),
            Notes.NONE);
    return new LocalPeer(
        files, new PeerTrust(files, Holder.PEER, "", Optional.empty(), Set.of(), tools));
  }

  void reload() {
    files.all().forEach(WatchedFile::reload);
    trust.refresh(Set.of(), true);
  }
}
