<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.kaiku</groupId>
    <artifactId>kaiku-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>kaiku-nats</artifactId>

  <name>Kaiku NATS gateway</name>
  <description>Serves the NATS client protocol, so that services in any language can use an event bus.</description>

  <properties>
    <module.name>io.kaiku.nats</module.name>
    <maven.javadoc.skip>${optional.javadoc.skip}</maven.javadoc.skip>
    <test.concurrent>true</test.concurrent>
    <test.threads>3</test.threads>
  </properties>

  <dependencies>
    <!-- The application has it. A transitive dependency would bring back the modules that the Boot 3 starter excludes. -->
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-streams-api</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-http</artifactId>
    </dependency>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-testkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-simkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-harness</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.nats</groupId>
      <artifactId>jnats</artifactId>
      <scope>test</scope>
      <exclusions>
        <!-- It is needed only for NKeys, and has the same classes as Kaiku's Bouncy Castle. -->
        <exclusion>
          <groupId>org.bouncycastle</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
