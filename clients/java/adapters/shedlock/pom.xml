<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>tidelock</groupId>
    <artifactId>tidelock-adapters</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>tidelock-shedlock</artifactId>

  <properties>
    <module.name>tidelock.shedlock</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>7.12.0</version>
      <!-- The application brings the version that matches its shedlock-spring. -->
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
