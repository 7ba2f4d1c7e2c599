<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>tidelock</groupId>
    <artifactId>tidelock-adapters</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>tidelock-opentelemetry</artifactId>

  <properties>
    <module.name>tidelock.opentelemetry</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-api</artifactId>
      <version>1.49.0</version>
    </dependency>
  </dependencies>
</project>
