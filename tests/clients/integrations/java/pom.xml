<?xml version="1.0" encoding="UTF-8"?>
<!-- A Spring Boot application that uses the installed adapters, as a user's project does. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>workers</artifactId>
  <version>1</version>

  <!-- The script run sets boot.version and shedlock.version. -->
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.springframework.boot</groupId>
        <artifactId>spring-boot-dependencies</artifactId>
        <version>${boot.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter</artifactId>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-spring</artifactId>
      <version>${shedlock.version}</version>
    </dependency>
    <dependency>
      <groupId>tidelock</groupId>
      <artifactId>tidelock-shedlock</artifactId>
      <version>0.6.0</version>
    </dependency>
    <dependency>
      <groupId>tidelock</groupId>
      <artifactId>tidelock-spring-integration</artifactId>
      <version>0.6.0</version>
    </dependency>
    <dependency>
      <groupId>tidelock</groupId>
      <artifactId>tidelock-opentelemetry</artifactId>
      <version>0.6.0</version>
    </dependency>
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-sdk-testing</artifactId>
    </dependency>
  </dependencies>
</project>
