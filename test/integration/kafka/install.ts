import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** The file with the class path of Kafka's broker and tools. */
export const CLASS_PATH_FILE = join(import.meta.dirname, 'node_modules/.class-path');
/** The folder with the plugins of Kafka Connect. */
export const PLUGINS = join(import.meta.dirname, 'node_modules/.plugins');

/** Installs the client from npm, and the broker and the sink from Maven Central, once before all tests. */
export function setup(): void {
  const options = { cwd: import.meta.dirname, stdio: 'inherit' } as const;
  execFileSync('npm', ['ci', '--prefix', import.meta.dirname, '--engine-strict', '--no-audit', '--no-fund'], options);
  const maven = (goal: string, ...args: string[]) => {
    const plugin = 'org.apache.maven.plugins:maven-dependency-plugin:3.8.1';
    const env = { MAVEN_OPTS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC', ...process.env };
    execFileSync('mvn', ['--batch-mode', '--quiet', `${plugin}:${goal}`, ...args], { ...options, env });
  };
  maven('build-classpath', `-Dmdep.outputFile=${CLASS_PATH_FILE}`);
  maven(
    'copy-dependencies',
    '--file=sink/pom.xml',
    '--settings=sink/settings.xml',
    '-DincludeScope=runtime',
    '-DexcludeGroupIds=com.fasterxml.jackson,org.slf4j', // Connect has other versions of these
    `-DoutputDirectory=${join(PLUGINS, 'jdbc')}`,
  );
}
