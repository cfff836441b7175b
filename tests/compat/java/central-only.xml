<settings xmlns="http://maven.apache.org/SETTINGS/1.2.0">
  <!-- Without this, Maven also asks every repository that the pom of a dependency names. -->
  <mirrors>
    <mirror>
      <id>central-only</id>
      <mirrorOf>*,!central</mirrorOf>
      <url>http://127.0.0.1/</url>
      <blocked>true</blocked>
    </mirror>
  </mirrors>
</settings>
