<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.kaiku</groupId>
    <artifactId>kaiku-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>kaiku-actors</artifactId>
  <packaging>pom</packaging>

  <name>Kaiku actors</name>
  <description>Aggregates the modules of the libp2p stack and its runtime.</description>

  <modules>
    <module>bom</module>
    <module>protoc-limits</module>
    <module>kernel</module>
    <module>simkit</module>
    <module>harness</module>
    <module>wire</module>
    <module>swarm</module>
    <module>desktop-natives</module>
    <module>netty</module>
    <module>webtransport</module>
    <module>webrtc</module>
    <module>node</module>
    <module>trust</module>
    <module>resume</module>
    <module>shaping</module>
    <module>consumer</module>
    <module>discovery</module>
    <module>nat</module>
    <module>border</module>
    <module>services</module>
  </modules>
</project>
