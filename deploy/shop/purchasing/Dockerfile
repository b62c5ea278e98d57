# The service without Spring. docker-compose.yml sets the arguments.
ARG BASE
FROM ${BASE}
ARG JARS
COPY ${JARS}/dependency ${JARS}/purchasing.jar /app/
USER 65532:65532
ENTRYPOINT ["java", "--enable-native-access=ALL-UNNAMED", "-cp", "/app/*", "com.example.shop.purchasing.PurchasingApplication"]
