<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The last Java client of the 3.x line: only resolved, nothing is built from this. -->
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>skiff.tests</groupId><artifactId>parent</artifactId><version>1</version>
    <relativePath>../../java</relativePath>
  </parent>
  <artifactId>java-3.9</artifactId>
  <properties>
    <!-- The folder in tests/compat/java with what this version calls otherwise. -->
    <client.api>since-3.9</client.api>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>3.9.2</version>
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
