<?xml version="1.0" encoding="UTF-8"?>
<!-- Lists the jars of Spring Cloud Azure's JMS starter for `npm run test:setup`. Nothing is built from this file. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>polymq</groupId>
  <artifactId>service-bus-jms-tests</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>com.azure.spring</groupId>
      <artifactId>spring-cloud-azure-starter-servicebus-jms</artifactId>
      <version>6.1.0</version>
    </dependency>
    <!-- The version that Spring Boot's parent POM would choose. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
      <version>2.0.20</version>
    </dependency>
  </dependencies>
</project>
