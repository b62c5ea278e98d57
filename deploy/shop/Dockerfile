# One service of the shop. docker-compose.yml sets the arguments.
ARG BASE
FROM ${BASE}
# A new volume takes its owner from the image.
RUN install -d -o 65532 -g 65532 /data /keys
ARG JAR
COPY ${JAR} /app.jar
USER 65532:65532
# The image has no curl, so bash sends the readiness probe.
HEALTHCHECK --interval=2s --timeout=10s --start-period=3m CMD ["bash", "-c", \
  "exec 3<> /dev/tcp/127.0.0.1/8080 && printf 'GET /actuator/health/readiness HTTP/1.0\\r\\n\\r\\n' >&3 && [[ $(cat <&3) == HTTP/1.?\\ 200* ]]"]
ENTRYPOINT ["java", "--enable-native-access=ALL-UNNAMED", "-jar", "/app.jar"]
