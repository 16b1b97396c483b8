<?xml version="1.0" encoding="UTF-8"?>
<!-- Maven Central has all files, so Maven need not ask the other repositories that Debezium's POM lists. -->
<settings>
  <mirrors>
    <mirror>
      <id>none</id>
      <mirrorOf>*,!central</mirrorOf>
      <url>file:///nonexistent</url>
    </mirror>
  </mirrors>
</settings>
