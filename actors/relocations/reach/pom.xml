<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.kaiku</groupId>
    <artifactId>kaiku-bom</artifactId>
    <version>${revision}</version>
    <relativePath>../../bom/pom.xml</relativePath>
  </parent>
  <artifactId>kaiku-reach</artifactId>
  <packaging>pom</packaging>
  <name>Kaiku reach (relocated)</name>
  <description>Redirects dependencies on a released artifact name.</description>
  <distributionManagement>
    <relocation>
      <artifactId>kaiku-nat</artifactId>
    </relocation>
  </distributionManagement>
</project>
