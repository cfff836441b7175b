<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Samza with its Kafka system. Only resolved, nothing is built from this. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>skiff.tests</groupId>
  <artifactId>samza</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.samza</groupId>
      <artifactId>samza-kafka_2.12</artifactId>
      <version>1.8.0</version>
      <exclusions>
        <exclusion>
          <groupId>org.slf4j</groupId>
          <artifactId>slf4j-log4j12</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
