<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- MirrorMaker 2; Connect itself comes with Kafka's tools. Only resolved, nothing is built from this. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>skiff.tests</groupId><artifactId>parent</artifactId><version>1</version>
    <relativePath>../../java</relativePath>
  </parent>
  <artifactId>mirror-maker</artifactId>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-mirror</artifactId>
      <version>4.3.1</version>
    </dependency>
  </dependencies>
</project>
