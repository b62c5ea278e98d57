<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.kaiku</groupId>
    <artifactId>kaiku-actors</artifactId>
    <version>${revision}</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>kaiku-node</artifactId>

  <name>Kaiku node</name>
  <description>The supervision tree of a peer: connection and protocol shells, metrics, configuration.</description>

  <properties>
    <module.name>io.kaiku.node</module.name>
    <test.concurrent>true</test.concurrent>
    <test.threads>3</test.threads>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-netty</artifactId>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-wire</artifactId>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-swarm</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.pekko</groupId>
      <artifactId>pekko-actor-typed_2.13</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.pekko</groupId>
      <artifactId>pekko-stream_2.13</artifactId>
      <!-- No exclusions: Maven would apply them to the pekko-stream of a host, whose cluster needs pekko-protobuf-v3. -->
    </dependency>
    <dependency>
      <groupId>org.apache.pekko</groupId>
      <artifactId>pekko-slf4j_2.13</artifactId>
    </dependency>
    <dependency>
      <groupId>com.github.luben</groupId>
      <artifactId>zstd-jni</artifactId>
    </dependency>
    <dependency>
      <groupId>com.h2database</groupId>
      <artifactId>h2-mvstore</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.kamon</groupId>
      <artifactId>kamon-core_2.13</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-simkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.apache.pekko</groupId>
      <artifactId>pekko-actor-testkit-typed_2.13</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-harness</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
