package io.kaiku.lab.bench.rpc;

import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Unary calls of grpc-java over TLS, with its default executors and with bytes as messages. */
final class GrpcEcho implements EchoService {
  private static final String HOST = "127.0.0.1";
  private static final MethodDescriptor<byte[], byte[]> METHOD =
      MethodDescriptor.newBuilder(new ByteMarshaller(), new ByteMarshaller())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName(NAME + "/call")
          .build();

  private final TlsCredentials credentials;

  GrpcEcho(TlsCredentials credentials) {
    this.credentials = credentials;
  }

  @Override
  public String serve() throws IOException {
    ServerCalls.UnaryMethod<byte[], byte[]> echo =
        (request, response) -> {
          response.onNext(request);
          response.onCompleted();
        };
    Server server =
        NettyServerBuilder.forAddress(
                new InetSocketAddress(InetAddress.getByAddress(new byte[] {127, 0, 0, 1}), 0),
                TlsServerCredentials.create(
                    credentials.certificate().toFile(), credentials.key().toFile()))
            .addService(
                ServerServiceDefinition.builder(NAME)
                    .addMethod(METHOD, ServerCalls.asyncUnaryCall(echo))
                    .build())
            .build()
            .start();
    return HOST + ":" + server.getPort();
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) throws IOException {
    ManagedChannel channel =
        Grpc.newChannelBuilder(
                address,
                TlsChannelCredentials.newBuilder()
                    .trustManager(credentials.certificate().toFile())
                    .build())
            .proxyDetector(target -> null)
            .build();
    return request -> {
      var response = new CompletableFuture<byte[]>();
      ClientCalls.asyncUnaryCall(
          channel.newCall(METHOD, CallOptions.DEFAULT), request, new Completer(response));
      return response;
    };
  }

  private record Completer(CompletableFuture<byte[]> response) implements StreamObserver<byte[]> {
    @Override
    public void onNext(byte[] value) {
      response.complete(value);
    }

    @Override
    public void onError(Throwable cause) {
      response.completeExceptionally(cause);
    }

    @Override
    public void onCompleted() {}
  }

  private static final class ByteMarshaller implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] value) {
      return new ByteArrayInputStream(value);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        // readAllBytes would allocate a buffer of several kilobytes for each message.
        return stream.readNBytes(stream.available());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
