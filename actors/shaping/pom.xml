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
  <artifactId>kaiku-shaping</artifactId>

  <name>Kaiku shaping</name>
  <description>Classes of service: admission, rate limits and accounting of the traffic for other peers.</description>

  <properties>
    <module.name>io.kaiku.shaping</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-node</artifactId>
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
  </dependencies>
</project>
