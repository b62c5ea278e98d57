# A Kaiku node. The build context must contain a release tarball: see deploy/images/build.
ARG JDK=eclipse-temurin:25.0.5.1_2-jdk
ARG BASE=debian:12.15-slim

FROM ${JDK} AS release
ADD kaiku-*.tar.gz /opt/
COPY Trim.java /tmp/
RUN mv /opt/kaiku-* /opt/kaiku \
 && rm -r /opt/kaiku/*.md /opt/kaiku/deploy \
 && java /tmp/Trim.java /opt/kaiku/lib \
 && /opt/kaiku/bin/kaiku --unsign \
 && jlink --output /opt/kaiku/runtime --no-header-files --no-man-pages --add-modules \
      java.instrument,java.logging,java.management,java.naming,java.net.http,java.security.jgss,java.sql,java.xml,jdk.httpserver,jdk.jcmd,jdk.jfr,jdk.management,jdk.net,jdk.security.auth,jdk.security.jgss,jdk.unsupported,jdk.zipfs \
 # this creates the AOT cache, so that nodes start faster
 && /opt/kaiku/bin/kaiku --print-cache > /dev/null \
 && mkdir -p /var/lib/kaiku

FROM ${BASE}
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="Kaiku" \
      org.opencontainers.image.description="An event bus that needs no broker." \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=release /opt/kaiku /opt/kaiku
COPY node.conf keeper.conf /etc/kaiku/
COPY kaiku-keepers /usr/local/bin/
COPY --from=release --chown=65532:65532 /var/lib/kaiku /var/lib/kaiku
# a new volume gets the owner of its mount point, so that kaiku-keepers and the job of Compose can write to these
COPY --from=release --chown=65532:65532 /var/lib/kaiku /run/kaiku
COPY --from=release --chown=65532:65532 /var/lib/kaiku /run/kaiku-keepers
COPY --from=release --chown=65532:65532 /var/lib/kaiku /run/kaiku-founder
ENV PATH=/opt/kaiku/bin:/usr/local/bin:/usr/bin:/bin \
    KAIKU_JAVA_OPTS="-XX:MaxRAMPercentage=50 -XX:+ExitOnOutOfMemoryError" \
    KAIKU_CONFIG=/etc/kaiku/node.conf \
    KAIKU_TRUST_HOME=/var/lib/kaiku \
    KAIKU_ADMIN=127.0.0.1:9464
USER 65532:65532
# the data directory; the node creates its key here on the first start
VOLUME /var/lib/kaiku
EXPOSE 4001
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s CMD ["kaiku", "health"]
ENTRYPOINT ["kaiku"]
CMD ["node"]
