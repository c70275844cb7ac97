<?xml version="1.0" encoding="UTF-8"?>
<!-- The server of iotdb_server_test.py; see tests/support/java.py. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe.tests</groupId>
  <artifactId>iotdb</artifactId>
  <version>1</version>
  <properties>
    <!-- In 2.0.12, the REST service is no longer part of these artifacts. -->
    <iotdb.version>2.0.1-beta</iotdb.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.iotdb</groupId>
      <artifactId>iotdb-server</artifactId>
      <version>${iotdb.version}</version>
      <exclusions>
        <!-- IoTDB's own MQTT broker, which brings libraries that report to other services. -->
        <exclusion>
          <groupId>io.moquette</groupId>
          <artifactId>moquette-broker</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>org.apache.iotdb</groupId>
      <artifactId>iotdb-confignode</artifactId>
      <version>${iotdb.version}</version>
    </dependency>
  </dependencies>
</project>
