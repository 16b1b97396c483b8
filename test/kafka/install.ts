import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** The file with the class path of Kafka's broker and tools. */
export const CLASS_PATH_FILE = join(import.meta.dirname, 'node_modules/.class-path');

/** Installs the client from npm and the broker from Maven Central, once before all tests. */
export function setup(): void {
  const options = { cwd: import.meta.dirname, stdio: 'inherit' } as const;
  execFileSync('npm', ['ci', '--prefix', import.meta.dirname, '--engine-strict', '--no-audit', '--no-fund'], options);
  const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath';
  execFileSync('mvn', ['--batch-mode', '--quiet', goal, `-Dmdep.outputFile=${CLASS_PATH_FILE}`], options);
}
