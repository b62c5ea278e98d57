package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.Peer;
import java.net.URI;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Connects a real browser to a peer's WebSocket listener. */
@Tag("system")
class BrowserWebSocketTest {
  @Test
  void aBrowserNegotiatesNoiseOverWebSocket() throws Exception {
    try (var peer = Peer.builder().open().listen("/ip4/127.0.0.1/tcp/0/ws").startBlocking();
        var browser = Browser.start()) {
      int port = peer.addresses().getFirst().port(Protocol.TCP).orElseThrow();

      var echoed =
          browser.evaluate(
              String.format(
                  Locale.ROOT,
                  """
                  new Promise((done, fail) => {
                    const socket = new WebSocket('ws://127.0.0.1:%d');
                    const line = (text) => String.fromCharCode(text.length + 1) + text + '\\n';
                    const said = line('/multistream/1.0.0') + line('/noise');
                    let heard = '';
                    socket.binaryType = 'arraybuffer';
                    socket.onopen = () => socket.send(new TextEncoder().encode(said));
                    socket.onmessage = ({data}) => {
                      heard += new TextDecoder().decode(data);
                      if (heard.length >= said.length) {
                        done(heard === said);
                      }
                    };
                    socket.onclose = ({code}) => fail(new Error('closed with ' + code));
                  })\
                  """,
                  port));
      assertThat(echoed.asBoolean()).isTrue();

      browser.open(URI.create("http://127.0.0.1:" + port));
      browser.await("document.body.innerText.includes('libp2p')");
    }
  }
}
