package io.kaiku.leaf.core;

import static io.kaiku.leaf.core.ServerEnd.SYN;
import static io.kaiku.leaf.core.ServerEnd.data;
import static io.kaiku.leaf.core.ServerEnd.negotiation;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.Identity;
import io.kaiku.uplink.core.UplinkResponse;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

class LeafSessionFuzzTest {
  private static final String UPLINK = UplinkResponse.PROTOCOL;
  private static final String LOG = Envelope.PROTOCOL;
  private static final Bytes ONE = Bytes.utf8("one");
  private static final Bytes TWO = Bytes.utf8("two");
  private static final NoiseProtocol NOISE =
      new NoiseProtocol(
          Identity.ed25519(Bytes.wrap(new byte[32])),
          "",
          new ChaChaPoly(),
          new SplittableRandom(1));

  /** The uplink is stream 1. The keeper probes the leaf, responds, and replaces its substream. */
  private static final Bytes CONVERSATION =
      Bytes.join(
          data(SYN, 2, negotiation("/ipfs/id/1.0.0")),
          data(0, 1, negotiation(UPLINK).concat(Varint.delimited(ONE))),
          data(SYN, 4, negotiation(LOG).concat(Varint.delimited(ONE))),
          data(SYN, 6, negotiation(LOG)),
          data(0, 4, Varint.delimited(Bytes.EMPTY).concat(Varint.delimited(TWO))),
          data(SYN, 8, negotiation(LOG).concat(Varint.delimited(ONE))),
          data(0, 4, Varint.delimited(TWO)),
          data(0, 3, negotiation("na")));

  @Test
  void theInputsDoNotDependOnHowTheBytesAreSplit() throws Exception {
    for (int seed = 0; seed < 10; seed++) {
      assertThat(converse(CONVERSATION, new SplittableRandom(seed)))
          .as("seed %d", seed)
          .containsExactly(
              new LeafSession.Frame(UPLINK, ONE),
              new LeafSession.Frame(LOG, ONE),
              new LeafSession.Frame(LOG, TWO),
              new LeafSession.Frame(LOG, ONE),
              new LeafSession.Unsupported(LOG));
    }
  }

  @Test
  void damagedInputCausesNothingButAnIoException() throws WireException {
    int failures = 0;
    int seeds = 80;
    for (int seed = 0; seed < seeds; seed++) {
      var random = new SplittableRandom(seed);
      byte[] damaged = CONVERSATION.toArray();
      for (int count = random.nextInt(1, 4); count > 0; count--) {
        damaged[random.nextInt(damaged.length)] =
            (byte) random.nextInt(random.nextBoolean() ? 9 : 256);
      }
      try {
        var unused = converse(Bytes.wrap(damaged), random);
      } catch (IOException expected) {
        failures++;
      } catch (RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
    assertThat(failures).isBetween(10, seeds - 10);
  }

  private static List<LeafSession.Input> converse(Bytes plaintext, RandomGenerator random)
      throws IOException, WireException {
    var credentials = new SecureLayer.Credentials(NOISE, "", List.of(), random);
    var session = new LeafSession(new SecureLayer(credentials, ServerEnd.IDENTITY.peerId()));
    var server = new ServerEnd();
    session.open(UPLINK, 0);
    session.open(LOG, 0);
    List<Bytes> replies = new ArrayList<>();
    server.receive(session.transmit(0), replies, new ArrayList<>());
    List<LeafSession.Input> inputs = new ArrayList<>();
    feed(session, Bytes.join(replies.toArray(Bytes[]::new)), random, inputs);
    server.receive(session.transmit(0), replies, new ArrayList<>());
    int split = random.nextInt(plaintext.size());
    feed(session, server.seal(plaintext.slice(0, split)), random, inputs);
    server.receive(session.transmit(0), replies, new ArrayList<>());
    feed(session, server.seal(plaintext.slice(split)), random, inputs);
    return inputs;
  }

  private static void feed(
      LeafSession session, Bytes bytes, RandomGenerator random, List<LeafSession.Input> inputs)
      throws IOException {
    for (int at = 0; at < bytes.size(); ) {
      int end = Math.min(bytes.size(), at + random.nextInt(1, 100));
      session.receive(bytes.slice(at, end));
      for (var input = session.poll(0); input != null; input = session.poll(0)) {
        inputs.add(input);
      }
      at = end;
    }
  }
}
