<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>tidelock</groupId>
    <artifactId>tidelock-adapters</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>tidelock-spring-integration</artifactId>

  <properties>
    <module.name>tidelock.spring</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.springframework.integration</groupId>
      <artifactId>spring-integration-core</artifactId>
      <version>7.2.0</version>
    </dependency>
  </dependencies>
</project>
