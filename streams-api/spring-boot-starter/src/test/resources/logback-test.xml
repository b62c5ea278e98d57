<configuration>
  <!-- A test that reads warnings adds its own appender. -->
  <root level="WARN"/>
</configuration>
