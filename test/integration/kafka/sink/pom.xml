<?xml version="1.0" encoding="UTF-8"?>
<!-- Builds nothing: install.ts asks Maven for the files of Debezium's JDBC sink. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>memoir</groupId>
  <artifactId>sink-test</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <properties>
    <!-- The latest patch of the Hibernate that Debezium uses. -->
    <hibernate.version>7.2.19.Final</hibernate.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.hibernate.orm</groupId>
      <artifactId>hibernate-core</artifactId>
      <version>${hibernate.version}</version>
    </dependency>
    <dependency>
      <groupId>org.hibernate.orm</groupId>
      <artifactId>hibernate-agroal</artifactId>
      <version>${hibernate.version}</version>
    </dependency>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-connector-jdbc</artifactId>
      <version>3.6.0.Final</version>
    </dependency>
  </dependencies>
</project>
