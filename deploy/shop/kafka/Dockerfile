# A Kafka broker from the jars in Maven Central, so that the shop needs no further image. Run `mvn package` here first.
ARG BASE
FROM ${BASE}
# A new volume takes its owner from the image.
RUN install -d -o 65532 -g 65532 /data
COPY target/dependency /kafka
COPY start-broker /
USER 65532:65532
HEALTHCHECK --interval=2s --start-period=3m CMD ["bash", "-c", "exec 3<> /dev/tcp/127.0.0.1/9092"]
ENTRYPOINT ["/start-broker"]
