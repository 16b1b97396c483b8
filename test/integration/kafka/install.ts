import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

/** The file with the class path of Kafka's broker and tools. */
export const CLASS_PATH_FILE = join(import.meta.dirname, '.compiled/class-path');
/** The folder with the plugins of Kafka Connect. */
export const PLUGINS = join(import.meta.dirname, '.compiled/plugins');

/** Installs the broker and the sink from Maven Central, once before all tests. */
export function setup(): void {
  const maven = (goal: string, ...args: string[]) => {
    const plugin = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0';
    const env = { MAVEN_OPTS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC', ...process.env };
    const options = { cwd: import.meta.dirname, stdio: 'inherit', env } as const;
    execFileSync('mvn', ['--batch-mode', '--quiet', `${plugin}:${goal}`, ...args], options);
  };
  maven('build-classpath', `-Dmdep.outputFile=${CLASS_PATH_FILE}`);
  // Maven would leave the files of another version in place, and Connect would load both.
  rmSync(PLUGINS, { recursive: true, force: true });
  maven(
    'copy-dependencies',
    '--file=sink/pom.xml',
    '--settings=sink/settings.xml',
    '-DincludeScope=runtime',
    '-DexcludeGroupIds=com.fasterxml.jackson,org.slf4j', // Connect has other versions of these
    `-DoutputDirectory=${join(PLUGINS, 'jdbc')}`,
  );
}
