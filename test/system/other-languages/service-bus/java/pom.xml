<?xml version="1.0" encoding="UTF-8"?>
<!-- Lists the jars of Microsoft's SDK for `npm run test:setup`. Nothing is built from this file. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>polymq</groupId>
  <artifactId>service-bus-tests</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>com.azure</groupId>
      <artifactId>azure-messaging-servicebus</artifactId>
      <version>7.17.20</version>
    </dependency>
  </dependencies>
</project>
