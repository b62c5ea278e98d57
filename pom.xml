<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.kaiku</groupId>
    <artifactId>kaiku-bom</artifactId>
    <version>${revision}</version>
    <relativePath>actors/bom/pom.xml</relativePath>
  </parent>
  <artifactId>kaiku-parent</artifactId>
  <packaging>pom</packaging>

  <name>Kaiku</name>
  <description>A libp2p stack and event bus on the JVM.</description>

  <modules>
    <module>actors</module>
    <module>identify</module>
    <module>dht-kademlia</module>
    <module>gossipsub</module>
    <module>gossipsub/durable</module>
    <module>gossipsub/keeper-group</module>
    <module>gossipsub/overlay</module>
    <module>gossipsub/queue</module>
    <module>gossipsub/uplink</module>
    <module>streams-api/json</module>
    <module>streams-api</module>
    <module>streams-api/testkit</module>
    <module>streams-api/kafka</module>
    <module>streams-api/nats</module>
    <module>streams-api/persona</module>
    <module>streams-api/telemetry</module>
    <module>streams-api/payments</module>
    <module>streams-api/leaf</module>
    <module>streams-api/records</module>
    <module>streams-api/spring-boot-starter</module>
    <module>streams-api/spring-boot3-starter</module>
    <module>deploy</module>
  </modules>

  <properties>
    <maven.compiler.release>21</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>

    <!-- protoc: the same version as protobuf-java in actors/bom. -->
    <protoc.version>4.36.2</protoc.version>
    <toolchains.version>3.2.0</toolchains.version>
    <!-- If Maven runs on the selected JDK, it compiles in its own process, in half the time. -->
    <use.maven.jdk>IfSame</use.maven.jdk>
    <surefire.version>3.5.6</surefire.version>
    <test.heap>1g</test.heap>
    <!-- The JUnit tags of the tests that run. The profiles "system", "long" and "named-tests" select others. -->
    <test.tags>!system &amp; !long</test.tags>
    <!-- Most test JVMs exit before the optimising compiler and G1 have paid for themselves. The long tests run
         with the defaults, including the verification of bytecode. Only Linux knows the option for huge pages. -->
    <test.jvm>-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:InitialRAMPercentage=25
      -XX:+IgnoreUnrecognizedVMOptions -XX:+UseTransparentHugePages -Xlog:pagesize=off</test.jvm>
    <!-- Ends the JDK's warnings about Pekko and protobuf. Netty stays without Unsafe, as in an application that sets no option. -->
    <test.unsafe>-Dsun.misc.unsafe.memory.access=allow -Dio.netty.noUnsafe=true</test.unsafe>
    <test.timeout>180 s</test.timeout>
    <test.quiet>true</test.quiet>
    <!--
      A module whose test classes mostly wait, or that other modules wait for, runs several of them at once.
      A class that measures or changes the whole process is then @Isolated.
    -->
    <test.concurrent>false</test.concurrent>
    <test.threads>2</test.threads>
    <!-- Whether Maven builds all modules first, and then runs their tests side by side; see .mvn/session.bsh. -->
    <test.pool>true</test.pool>
    <jacoco.agent />
    <jacoco.skip>true</jacoco.skip>
    <!-- The profile "checks" compiles and runs the tests. -->
    <maven.test.skip>true</maven.test.skip>
    <!-- Made only of what users compile against. -->
    <maven.javadoc.skip>true</maven.javadoc.skip>
    <!-- The optional modules with an API of their own get their Javadoc only in a release. -->
    <optional.javadoc.skip>true</optional.javadoc.skip>
    <!-- The Javadoc of the API, the tarball and its bill of materials. No test needs them, so the profile "checks" skips them. -->
    <downloads.skip>false</downloads.skip>
    <!-- The JPMS name of a jar. Each library module sets its own, and never changes it; programs share this one. -->
    <module.name>io.kaiku.deploy</module.name>
    <house>${maven.multiModuleProjectDirectory}</house>
    <googlejavaformat.version>1.36.1</googlejavaformat.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-launcher</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
          <configuration>
            <archive>
              <manifestEntries>
                <Automatic-Module-Name>${module.name}</Automatic-Module-Name>
              </manifestEntries>
            </archive>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
          <configuration>
            <parameters>true</parameters>
            <compilerArgs>
              <!-- A forked compiler runs too short a time for the optimiser of the JVM to pay for itself. -->
              <arg>-J-XX:TieredStopAtLevel=1</arg>
              <arg>-J-XX:+UseSerialGC</arg>
            </compilerArgs>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-source-plugin</artifactId>
          <version>3.4.0</version>
          <configuration>
            <!-- It would be the published pom, which makes the jar depend on kaiku.url. -->
            <archive>
              <addMavenDescriptor>false</addMavenDescriptor>
            </archive>
          </configuration>
          <executions>
            <execution>
              <id>sources</id>
              <goals>
                <goal>jar-no-fork</goal>
              </goals>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-javadoc-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <doclint>all,-missing</doclint>
            <quiet>true</quiet>
            <detectOfflineLinks>false</detectOfflineLinks>
            <additionalJOption>-J-XX:TieredStopAtLevel=1</additionalJOption>
          </configuration>
          <executions>
            <execution>
              <id>javadoc</id>
              <goals>
                <goal>jar</goal>
              </goals>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>${surefire.version}</version>
          <!-- Named, since surefire would prefer the TestNG that the Reactive Streams TCK brings. -->
          <dependencies>
            <dependency>
              <groupId>org.apache.maven.surefire</groupId>
              <artifactId>surefire-junit-platform</artifactId>
              <version>${surefire.version}</version>
            </dependency>
          </dependencies>
          <configuration>
            <argLine>@{jacoco.agent} ${test.jvm} ${test.unsafe} -Xmx${test.heap} --enable-native-access=ALL-UNNAMED</argLine>
            <groups>${test.tags}</groups>
            <!-- Pekko's test kit waits 3 s by default, which a busy machine can exceed. -->
            <systemPropertyVariables>
              <pekko.actor.testkit.typed.single-expect-default>60s</pekko.actor.testkit.typed.single-expect-default>
              <pekko.actor.testkit.typed.default-timeout>60s</pekko.actor.testkit.typed.default-timeout>
              <pekko.actor.testkit.typed.system-shutdown-default>60s</pekko.actor.testkit.typed.system-shutdown-default>
            </systemPropertyVariables>
            <!-- Peers without a ticket, also those in child processes, stay out of the developer's own network. -->
            <environmentVariables>
              <KAIKU_TRUST_HOME>${project.build.directory}/home</KAIKU_TRUST_HOME>
            </environmentVariables>
            <excludedEnvironmentVariables>KAIKU_TICKET,KAIKU_OPEN</excludedEnvironmentVariables>
            <!-- Every class that has tests runs, whatever it is called. -->
            <includes>
              <include>**/*.java</include>
            </includes>
            <properties>
              <configurationParameters>
                junit.jupiter.execution.timeout.testable.method.default = ${test.timeout}
                junit.platform.discovery.issue.severity.critical = WARNING
                junit.jupiter.execution.parallel.enabled = ${test.concurrent}
                junit.jupiter.execution.parallel.mode.classes.default = concurrent
                junit.jupiter.execution.parallel.config.strategy = fixed
                junit.jupiter.execution.parallel.config.fixed.parallelism = ${test.threads}
                # Without this limit, the pool starts another class whenever a test waits for a future.
                junit.jupiter.execution.parallel.config.fixed.max-pool-size = ${test.threads}
              </configurationParameters>
            </properties>
            <forkedProcessTimeoutInSeconds>1200</forkedProcessTimeoutInSeconds>
            <!-- Many tests provoke errors. Their logs and the time of each class are in target/surefire-reports. -->
            <redirectTestOutputToFile>${test.quiet}</redirectTestOutputToFile>
            <statelessTestsetInfoReporter>
              <disable>true</disable>
            </statelessTestsetInfoReporter>
            <trimStackTrace>false</trimStackTrace>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>build-helper-maven-plugin</artifactId>
          <version>3.6.1</version>
        </plugin>
        <plugin>
          <groupId>de.thetaphi</groupId>
          <artifactId>forbiddenapis</artifactId>
          <version>3.11</version>
          <configuration>
            <!-- It reads the class library of the JDK that runs Maven, which may be older than 21. -->
            <targetVersion>17</targetVersion>
            <failOnMissingClasses>false</failOnMissingClasses>
            <ignoreSignaturesOfMissingClasses>true</ignoreSignaturesOfMissingClasses>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.jacoco</groupId>
          <artifactId>jacoco-maven-plugin</artifactId>
          <version>0.8.15</version>
          <configuration>
            <propertyName>jacoco.agent</propertyName>
            <includes>
              <include>io.kaiku.*</include>
            </includes>
          </configuration>
        </plugin>
        <plugin>
          <groupId>io.github.ascopes</groupId>
          <artifactId>protobuf-maven-plugin</artifactId>
          <version>3.10.3</version>
          <configuration>
            <protocVersion>${protoc.version}</protocVersion>
            <!-- Runs with every protobuf-java from 3.25 on; other code refuses one that is older than protoc. -->
            <liteOnly>true</liteOnly>
            <failOnMissingSources>false</failOnMissingSources>
          </configuration>
          <executions>
            <execution>
              <goals>
                <goal>generate</goal>
              </goals>
              <configuration>
                <importPaths>
                  <importPath>${house}/actors/protoc-limits/src/main/proto</importPath>
                </importPaths>
                <jvmMavenPlugins>
                  <jvmMavenPlugin>
                    <groupId>io.kaiku</groupId>
                    <artifactId>kaiku-protoc-limits</artifactId>
                    <version>${project.version}</version>
                    <mainClass>io.kaiku.protoc.LimitsPlugin</mainClass>
                  </jvmMavenPlugin>
                </jvmMavenPlugins>
              </configuration>
            </execution>
          </executions>
        </plugin>
      </plugins>
    </pluginManagement>

    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.6.3</version>
        <dependencies>
          <dependency>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-toolchains-plugin</artifactId>
            <version>${toolchains.version}</version>
          </dependency>
        </dependencies>
        <executions>
          <execution>
            <id>jdk</id>
            <phase>validate</phase>
            <goals>
              <goal>enforce</goal>
            </goals>
            <inherited>false</inherited>
            <configuration>
              <rules>
                <requireMavenVersion>
                  <version>[3.8.2,)</version>
                  <message>Kaiku builds with Maven 3.8.2 or newer: install one from https://maven.apache.org.</message>
                </requireMavenVersion>
                <!-- The finder of select-jdk-toolchain itself, so that both see the same JDKs. -->
                <evaluateBeanshell>
                  <condition>
                    found = new File("${user.home}/.m2/toolchains.xml").exists();
                    finder = new org.apache.maven.plugins.toolchain.jdk.ToolchainDiscoverer();
                    for (jdk : finder.discoverToolchains().getToolchains()) {
                      version = jdk.getProvides().getProperty("version");
                      if (Integer.parseInt(version.replaceAll("[^0-9].*", "")) >= 21) {
                        found = true;
                      }
                    }
                    found;
                  </condition>
                  <message>Kaiku needs a JDK 21 or newer: install one (JDK 25 is recommended, for example Temurin from https://adoptium.net); Maven finds it by itself.</message>
                </evaluateBeanshell>
              </rules>
              <fail>true</fail>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-toolchains-plugin</artifactId>
        <version>${toolchains.version}</version>
        <executions>
          <execution>
            <id>jdk</id>
            <goals>
              <goal>select-jdk-toolchain</goal>
            </goals>
            <configuration>
              <version>[21,)</version>
              <useJdk>${use.maven.jdk}</useJdk>
              <comparator>version,current,env,vendor</comparator>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-source-plugin</artifactId>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-javadoc-plugin</artifactId>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- All that is not needed to make the jars: `-DskipTests` leaves it out. -->
    <profile>
      <id>checks</id>
      <activation>
        <property>
          <name>skipTests</name>
          <value>!true</value>
        </property>
      </activation>
      <properties>
        <maven.test.skip>false</maven.test.skip>
        <downloads.skip>true</downloads.skip>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>build-helper-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>session</id>
                <inherited>false</inherited>
                <phase>initialize</phase>
                <goals>
                  <goal>bsh-property</goal>
                </goals>
                <configuration>
                  <source>this.interpreter.source(new File(project.getBasedir(), ".mvn/session.bsh").getPath());</source>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>dependencies</id>
                <phase>validate</phase>
                <goals>
                  <goal>enforce</goal>
                </goals>
                <configuration>
                  <rules>
                    <banDuplicatePomDependencyVersions />
                    <requireUpperBoundDeps />
                    <bannedDependencies>
                      <excludes>
                        <exclude>net.jqwik</exclude>
                        <exclude>org.scalatest</exclude>
                        <exclude>org.mockito</exclude>
                        <exclude>junit:junit</exclude>
                        <exclude>org.junit.vintage</exclude>
                        <exclude>commons-logging</exclude>
                        <exclude>log4j</exclude>
                        <exclude>org.apache.logging.log4j</exclude>
                        <exclude>org.slf4j:slf4j-jdk14</exclude>
                        <exclude>org.slf4j:slf4j-simple</exclude>
                        <exclude>javax.*</exclude>
                        <exclude>jakarta.*</exclude>
                        <exclude>io.kamon:kamon-bundle_2.13</exclude>
                      </excludes>
                      <includes>
                        <!-- A Kafka broker does not start without it. -->
                        <include>org.apache.logging.log4j:log4j-api:*:jar:test</include>
                      </includes>
                    </bannedDependencies>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>de.thetaphi</groupId>
            <artifactId>forbiddenapis</artifactId>
            <executions>
              <execution>
                <id>everywhere</id>
                <phase>process-classes</phase>
                <goals>
                  <goal>check</goal>
                </goals>
                <configuration>
                  <bundledSignatures>
                    <bundledSignature>jdk-unsafe</bundledSignature>
                    <bundledSignature>jdk-deprecated</bundledSignature>
                    <bundledSignature>jdk-reflection</bundledSignature>
                  </bundledSignatures>
                  <signaturesFiles>
                    <signaturesFile>${house}/.ci/forbidden/everywhere.txt</signaturesFile>
                  </signaturesFiles>
                </configuration>
              </execution>
              <execution>
                <id>pure</id>
                <phase>process-classes</phase>
                <goals>
                  <goal>check</goal>
                </goals>
                <configuration>
                  <includes>
                    <include>io/kaiku/kernel/**</include>
                    <include>io/kaiku/simkit/**</include>
                    <include>io/kaiku/wire/**</include>
                    <include>io/kaiku/swarm/**</include>
                    <include>io/kaiku/reach/**</include>
                    <include>io/kaiku/**/core/**</include>
                  </includes>
                  <excludes>
                    <exclude>io/kaiku/kernel/net/**</exclude>
                  </excludes>
                  <signaturesFiles>
                    <signaturesFile>${house}/.ci/forbidden/pure.txt</signaturesFile>
                  </signaturesFiles>
                </configuration>
              </execution>
              <execution>
                <id>tests</id>
                <phase>process-test-classes</phase>
                <goals>
                  <goal>testCheck</goal>
                </goals>
                <configuration>
                  <bundledSignatures>
                    <bundledSignature>jdk-unsafe</bundledSignature>
                    <bundledSignature>jdk-deprecated</bundledSignature>
                  </bundledSignatures>
                  <signaturesFiles>
                    <signaturesFile>${house}/.ci/forbidden/everywhere.txt</signaturesFile>
                    <signaturesFile>${house}/.ci/forbidden/tests.txt</signaturesFile>
                  </signaturesFiles>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <executions>
              <!-- For .ci/lint-java. -->
              <execution>
                <id>test-classpath</id>
                <phase>test-compile</phase>
                <goals>
                  <goal>build-classpath</goal>
                </goals>
                <configuration>
                  <outputFile>${project.build.directory}/test-classpath</outputFile>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>

    <!-- Copies google-java-format to target/, for .ci/format. -->
    <profile>
      <id>formatter</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <executions>
              <execution>
                <id>formatter</id>
                <inherited>false</inherited>
                <phase>verify</phase>
                <goals>
                  <goal>copy</goal>
                </goals>
                <configuration>
                  <artifactItems>
                    <artifactItem>
                      <groupId>com.google.googlejavaformat</groupId>
                      <artifactId>google-java-format</artifactId>
                      <version>${googlejavaformat.version}</version>
                      <classifier>all-deps</classifier>
                      <outputDirectory>${project.build.directory}</outputDirectory>
                    </artifactItem>
                  </artifactItems>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>

    <!-- Tests that start processes or browsers, or wait for real timeouts. .ci/run runs them. -->
    <profile>
      <id>system</id>
      <properties>
        <test.tags>system &amp; !long</test.tags>
        <test.timeout>10 m</test.timeout>
      </properties>
    </profile>

    <!-- The long variants. .ci/full runs them. -->
    <profile>
      <id>long</id>
      <properties>
        <test.tags>long</test.tags>
        <!-- Many of them fill both cores, and would make those of other modules time out. -->
        <test.pool>false</test.pool>
        <test.jvm />
        <test.unsafe />
        <test.timeout>15 m</test.timeout>
      </properties>
    </profile>

    <!-- A test that -Dtest names runs whatever its tag is, and prints its output, such as a benchmark's figures. -->
    <profile>
      <id>named-tests</id>
      <activation>
        <property>
          <name>test</name>
        </property>
      </activation>
      <properties>
        <test.tags>any() | none()</test.tags>
        <test.quiet>false</test.quiet>
      </properties>
    </profile>

    <!-- Runs the classes of an earlier `mvn verify` without compiling or checking them again. -->
    <profile>
      <id>precompiled</id>
      <properties>
        <maven.main.skip>true</maven.main.skip>
        <enforcer.skip>true</enforcer.skip>
        <forbiddenapis.skip>true</forbiddenapis.skip>
        <!-- .ci/lint-java may be reading the class path files. -->
        <mdep.skip>true</mdep.skip>
      </properties>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <groupId>org.apache.maven.plugins</groupId>
              <artifactId>maven-compiler-plugin</artifactId>
              <configuration>
                <skip>true</skip>
              </configuration>
            </plugin>
          </plugins>
        </pluginManagement>
      </build>
    </profile>

    <!-- Writes deploy/architecture/target/site/jacoco-aggregate/. -->
    <profile>
      <id>coverage</id>
      <properties>
        <jacoco.skip>false</jacoco.skip>
        <!-- The report is written in the phase verify, so the tests must have run by then. -->
        <test.pool>false</test.pool>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.jacoco</groupId>
            <artifactId>jacoco-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>agent</id>
                <goals>
                  <goal>prepare-agent</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
