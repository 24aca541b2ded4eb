<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dms</groupId>
    <artifactId>clients</artifactId>
    <version>0</version>
  </parent>
  <artifactId>jms</artifactId>

  <dependencies>
    <dependency>
      <groupId>dms</groupId>
      <artifactId>support</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
    <dependency>
      <groupId>com.amazonaws</groupId>
      <artifactId>amazon-sqs-java-messaging-lib</artifactId>
      <version>${jms.version}</version>
    </dependency>
  </dependencies>
</project>
