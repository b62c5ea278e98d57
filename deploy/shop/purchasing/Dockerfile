# The service without Spring. docker-compose.yml sets the arguments.
ARG BASE
FROM ${BASE}
ARG JARS
COPY ${JARS}/dependency ${JARS}/purchasing.jar /app/
# A trial run of ten seconds creates the AOT cache, which needs the jars in a fixed order. It founds no network, so that the image
# contains no key. A JDK before 25 ignores the options of the cache.
RUN echo --enable-native-access=ALL-UNNAMED -XX:FreqInlineSize=35 -XX:MaxInlineLevel=5 -XX:InlineSmallCode=600 \
      -XX:+IgnoreUnrecognizedVMOptions -XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching -Xms64m \
      -cp "$(echo /app/*.jar | tr ' ' :)" > /app/options \
 && { KAIKU_TRUST_HOME=off timeout --foreground 10 \
      java @/app/options -XX:AOTCacheOutput=/app/app.aot com.example.shop.purchasing.PurchasingApplication || true; } \
 && rm -rf /tmp/*
USER 65532:65532
ENTRYPOINT ["java", "@/app/options", "-XX:AOTCache=/app/app.aot", "com.example.shop.purchasing.PurchasingApplication"]
