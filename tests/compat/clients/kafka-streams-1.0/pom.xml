<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The oldest Streams library with today's API; setup compiles WordCount.java against it. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>skiff.tests</groupId><artifactId>parent</artifactId><version>1</version>
    <relativePath>../../java</relativePath>
  </parent>
  <artifactId>kafka-streams-1.0</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-streams</artifactId>
      <version>1.0.0</version>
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
