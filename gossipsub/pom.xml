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
  <artifactId>kaiku-gossipsub</artifactId>

  <name>Kaiku gossipsub</name>
  <description>gossipsub.</description>

  <properties>
    <module.name>io.kaiku.gossipsub</module.name>
    <test.concurrent>true</test.concurrent>
    <test.threads>3</test.threads>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-kernel</artifactId>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-node</artifactId>
    </dependency>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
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
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-harness</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <executions>
          <!-- The codec of this module is not generated. -->
          <execution>
            <id>default</id>
            <phase>none</phase>
          </execution>
          <!-- The schema as the specs have it: what our codec is tested against. -->
          <execution>
            <id>test-schema</id>
            <goals>
              <goal>generate-test</goal>
            </goals>
            <configuration>
              <sourceDirectories>
                <sourceDirectory>${project.basedir}/src/test/proto</sourceDirectory>
              </sourceDirectories>
              <liteOnly>false</liteOnly>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
