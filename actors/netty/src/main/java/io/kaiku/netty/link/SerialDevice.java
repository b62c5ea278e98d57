package io.kaiku.netty.link;

import com.fazecast.jSerialComm.SerialPort;
import com.fazecast.jSerialComm.SerialPortInvalidPortException;
import io.kaiku.kernel.net.ByteLink;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Opens a serial device with eight data bits, no parity, one stop bit and no flow control. It needs
 * jSerialComm.
 */
public record SerialDevice(String name, int bitsPerSecond) implements ByteLink {

  /** Fails unless the device exists. */
  public void check() throws IOException {
    var unused = find();
  }

  private SerialPort find() throws IOException {
    try {
      // The library would look for a missing path in /dev, and could find another device there.
      return SerialPort.getCommPort(
          name.startsWith("/") ? Path.of(name).toRealPath().toString() : name);
    } catch (SerialPortInvalidPortException | NoSuchFileException e) {
      throw new IOException("there is no serial device " + name, e);
    }
  }

  @Override
  public Streams open() throws IOException {
    SerialPort port = find();
    port.setComPortParameters(
        bitsPerSecond, Byte.SIZE, SerialPort.ONE_STOP_BIT, SerialPort.NO_PARITY);
    port.setComPortTimeouts(
        SerialPort.TIMEOUT_READ_SEMI_BLOCKING | SerialPort.TIMEOUT_WRITE_BLOCKING, 0, 0);
    if (!port.openPort()) {
      throw new IOException(
          "the system refuses to open it, with the error "
              + port.getLastErrorCode()
              + "; check that it is a serial device, that this user may use it, and that no other"
              + " program has it open");
    }
    InputStream in =
        new FilterInputStream(port.getInputStream()) {
          @Override
          public void close() {
            port.closePort();
          }
        };
    return new Streams(in, port.getOutputStream());
  }
}
