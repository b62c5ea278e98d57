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
  <artifactId>kaiku-deploy</artifactId>
  <packaging>pom</packaging>

  <name>Kaiku deploy</name>
  <description>The programs. No library module depends on them.</description>

  <properties>
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
    <maven.source.skip>true</maven.source.skip>
  </properties>

  <modules>
    <module>app</module>
    <module>lab</module>
    <module>dist</module>
    <module>examples</module>
    <module>architecture</module>
  </modules>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.kaiku</groupId>
        <artifactId>kaiku-app</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.kaiku</groupId>
        <artifactId>kaiku-examples</artifactId>
        <version>${project.version}</version>
      </dependency>
      <!-- The OTLP exporter depends on two different versions. -->
      <dependency>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-stdlib-jdk8</artifactId>
        <version>1.9.10</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <profiles>
    <!-- The suites that a script runs have only test sources. With -DskipTests, only -Psuites builds them. -->
    <profile>
      <id>suites</id>
      <activation>
        <property>
          <name>skipTests</name>
          <value>!true</value>
        </property>
      </activation>
      <modules>
        <module>compat</module>
        <module>interop</module>
        <module>natlab</module>
      </modules>
    </profile>
  </profiles>
</project>
