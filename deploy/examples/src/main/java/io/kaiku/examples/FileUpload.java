package io.kaiku.examples;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.End;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.FileIO;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Uploads a file on a resumable substream, which survives changes of network. */
public final class FileUpload {
  static final String PROTOCOL = "/upload/1.0.0";

  private FileUpload() {}

  /** Stores the upload of one trusted peer in a file. */
  static Registration receive(Peer peer, PeerId sender, Path file) {
    return peer.acceptResumable(
        upload -> {
          if (upload.peer().equals(sender)) {
            Source.<ByteString>empty()
                .via(upload.flow())
                .to(FileIO.toPath(file))
                .run(peer.system());
          } else {
            upload.reset(ErrorCode.GATED);
          }
        },
        PROTOCOL);
  }

  /** Sends a file, and returns how the substream has ended. */
  static CompletionStage<End> send(Peer peer, PeerId receiver, Path file) {
    return peer.openResumable(receiver, PROTOCOL)
        .thenCompose(
            upload -> {
              FileIO.fromPath(file).via(upload.flow()).to(Sink.ignore()).run(peer.system());
              return upload.closed();
            });
  }
}
