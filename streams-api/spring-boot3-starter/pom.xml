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
  <artifactId>kaiku-spring-boot3-starter</artifactId>

  <name>Kaiku Spring Boot 3 starter</name>
  <description>The Spring Boot starter with a private copy of Netty 4.2, because Spring Boot 3.5 imposes Netty 4.1.</description>

  <properties>
    <module.name>io.kaiku.netty</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-spring-boot-starter</artifactId>
      <exclusions>
        <exclusion>
          <groupId>io.kaiku</groupId>
          <artifactId>kaiku-netty</artifactId>
        </exclusion>
        <exclusion>
          <groupId>io.kaiku</groupId>
          <artifactId>kaiku-wire</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <!-- This jar contains kaiku-netty and kaiku-wire, the only modules that use Netty. Optional keeps theirs from users. -->
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-netty</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.kaiku</groupId>
      <artifactId>kaiku-desktop-natives</artifactId>
      <type>pom</type>
      <scope>runtime</scope>
      <optional>true</optional>
    </dependency>
    <!-- The other dependencies of those two modules. -->
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
    </dependency>
    <dependency>
      <groupId>org.bouncycastle</groupId>
      <artifactId>bcprov-jdk18on</artifactId>
    </dependency>
    <dependency>
      <groupId>org.conscrypt</groupId>
      <artifactId>conscrypt-openjdk-uber</artifactId>
      <scope>runtime</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <!-- Otherwise a second build would shade the shaded jar, whose old classes would win. -->
          <forceCreation>true</forceCreation>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <goals>
              <goal>shade</goal>
            </goals>
            <configuration>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet>
                <includes>
                  <include>io.kaiku:kaiku-netty</include>
                  <include>io.kaiku:kaiku-wire</include>
                  <include>io.netty:*</include>
                </includes>
              </artifactSet>
              <filters>
                <filter>
                  <artifact>io.netty:*</artifact>
                  <excludes>
                    <exclude>META-INF/MANIFEST.MF</exclude>
                    <exclude>META-INF/native-image/**</exclude>
                    <exclude>META-INF/services/**</exclude>
                    <exclude>META-INF/versions/**</exclude>
                  </excludes>
                </filter>
              </filters>
              <relocations>
                <relocation>
                  <pattern>io.netty</pattern>
                  <shadedPattern>io.kaiku.shaded.io.netty</shadedPattern>
                  <excludes>
                    <!-- The system property that error messages and the manual name. -->
                    <exclude>io.netty.native.workdir</exclude>
                  </excludes>
                </relocation>
                <!-- Netty derives the names of its native libraries from the package prefix. -->
                <relocation>
                  <pattern>^META-INF/native/(lib)?netty_</pattern>
                  <shadedPattern>META-INF/native/$1io_kaiku_shaded_netty_</shadedPattern>
                  <rawString>true</rawString>
                </relocation>
                <relocation>
                  <pattern>^META-INF/io\.netty\.versions\.properties$</pattern>
                  <shadedPattern>META-INF/io.kaiku.shaded.netty.versions.properties</shadedPattern>
                  <rawString>true</rawString>
                </relocation>
              </relocations>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer">
                  <resource>META-INF/io.kaiku.shaded.netty.versions.properties</resource>
                </transformer>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
