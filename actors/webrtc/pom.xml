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
  <artifactId>kaiku-webrtc</artifactId>

  <name>Kaiku WebRTC</name>
  <description>A WebRTC Direct listener, whose address for browsers never expires. It needs Java 25.</description>

  <properties>
    <module.name>io.kaiku.webrtc</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-netty</artifactId>
    </dependency>
    <dependency>
      <groupId>org.bouncycastle</groupId>
      <artifactId>bctls-jdk18on</artifactId>
    </dependency>
    <dependency>
      <groupId>com.github.auties00</groupId>
      <artifactId>sctp</artifactId>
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

  <build>
    <plugins>
      <!--
        This module is compiled for Java 21 like all others, but an older compiler than 25 cannot read the SCTP library.
        With one, the jar stays empty. A profile cannot do this, because it sees Maven's JDK and not the toolchain.
      -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>jdk-25</id>
            <phase>initialize</phase>
            <goals>
              <goal>bsh-property</goal>
            </goals>
            <configuration>
              <source>
                toolchains = session.lookup("org.apache.maven.toolchain.ToolchainManager");
                jdk = toolchains.getToolchainFromBuildContext("jdk", session);
                recent = jdk == null
                    ? Integer.parseInt(System.getProperty("java.specification.version")) >= 25
                    : jdk.matchesRequirements(Collections.singletonMap("version", "[25,)"));
                if (!recent) {
                  log.warn("kaiku-webrtc is left empty, because it needs JDK 25 or newer");
                  for (step : new String[] {"resources", "main", "test", "source"}) {
                    project.getProperties().setProperty("maven." + step + ".skip", "true");
                  }
                }
              </source>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- With -DskipTests there is no test jar. -->
    <profile>
      <id>checks</id>
      <activation>
        <property>
          <name>skipTests</name>
          <value>!true</value>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>io.kaiku</groupId>
          <artifactId>kaiku-netty</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
