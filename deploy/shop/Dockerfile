# One service of the shop. docker-compose.yml sets the arguments.
ARG BASE
FROM ${BASE}
# A new volume takes its owner from the image.
RUN install -d -o 65532 -g 65532 /data /keys
ARG JAR
COPY ${JAR} /tmp/app.jar
# A trial start creates the AOT cache, which cannot use nested jars. It founds no network, and its files are deleted, so that the
# image contains no key. A JDK before 25 ignores the options of the cache.
RUN java -Djarmode=tools -jar /tmp/app.jar extract --destination /app \
 && echo --enable-native-access=ALL-UNNAMED -XX:FreqInlineSize=35 -XX:MaxInlineLevel=5 -XX:InlineSmallCode=600 \
      -XX:+IgnoreUnrecognizedVMOptions -XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching -Xms64m > /app/options \
 && mkdir /tmp/trial && cd /tmp/trial \
 && KAIKU_TRUST_HOME=off java @/app/options -XX:AOTCacheOutput=/app/app.aot -Dspring.context.exit=onRefresh -jar /app/app.jar \
 && rm -rf /tmp/*
USER 65532:65532
# The image has no curl, so bash sends the readiness probe.
HEALTHCHECK --interval=5s --timeout=10s --start-period=3m CMD ["bash", "-c", \
  "exec 3<> /dev/tcp/127.0.0.1/8080 && printf 'GET /actuator/health/readiness HTTP/1.0\\r\\n\\r\\n' >&3 && [[ $(cat <&3) == HTTP/1.?\\ 200* ]]"]
ENTRYPOINT ["java", "@/app/options", "-XX:AOTCache=/app/app.aot", "-jar", "/app/app.jar"]
