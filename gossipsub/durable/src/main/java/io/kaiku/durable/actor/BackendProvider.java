package io.kaiku.durable.actor;

import com.typesafe.config.Config;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;

/** The service through which an optional artifact provides an {@link ExternalBackend}. */
public interface BackendProvider {
  /** Checks the settings of the topics, or throws {@link IllegalArgumentException}. */
  Opener configure(Collection<Topic> topics);

  /** Opens the backend of one peer. */
  interface Opener {
    /**
     * Returns a backend that connects when it is first used. It blocks, and throws if the
     * properties of a client are unusable.
     */
    ExternalBackend open(
        PeerId self, String dataCentre, PublishWindows windows, PublisherMetrics metrics);
  }

  /**
   * The settings of a topic.
   *
   * @param own its section, without the defaults
   * @param all that section with the defaults
   * @param spec the rules that those settings give it
   */
  record Topic(String name, String path, Config own, Config all, TopicSpec spec) {
    /** Returns a setting that must be a positive number, or 0 if it is {@code auto}. */
    public int count(String key) {
      return ManifestSettings.count(path, all, key);
    }
  }
}
