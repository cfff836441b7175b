<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The Kafka client of Vert.x. Only resolved, nothing is built from this. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>skiff.tests</groupId><artifactId>parent</artifactId><version>1</version>
    <relativePath>../../java</relativePath>
  </parent>
  <artifactId>vertx</artifactId>
  <dependencies>
    <dependency>
      <groupId>io.vertx</groupId>
      <artifactId>vertx-kafka-client</artifactId>
      <version>5.2.5</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
      <version>2.0.20</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>2.0.20</version>
    </dependency>
  </dependencies>
</project>
