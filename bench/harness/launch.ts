import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, totalmem } from 'node:os';
import { join } from 'node:path';

import { TIMEOUT, type Command } from './lockstep.js';
import type { Measured } from './measure.js';

export const ROOT = join(import.meta.dirname, '../..');
const BENCH = join(ROOT, 'bench');
export const RESULTS = join(BENCH, 'results');

/** The part of a benchmark that a process measures, and its sizes. */
export interface Order {
  readonly part: string;
  readonly rows: number;
  /** `--max-old-space-size` of the process, in MiB. */
  readonly heap: number;
  readonly [option: string]: unknown;
}

/** The result of a job. */
export interface Sample extends Measured {
  readonly order: Order;
  /** From 1. */
  readonly round: number;
}

/** When, where and of what results were made. */
export interface Origin {
  readonly made: string;
  readonly machine: { readonly cpu: string; readonly cores: number; readonly memory: number };
  readonly versions: Readonly<Record<string, string>>;
  readonly commit: string;
}

/** What the build of memoir reads, and with the benchmarks. */
const PACKAGE = ['src', 'cli', 'scripts', 'package.json', 'tsconfig.json', 'tsconfig.build.json'];
const SOURCES = [...PACKAGE, 'bench'];
const NOT_READ = /^(?:dist|node_modules|results|test)$/;
/** The files that each build writes last. */
const COMMAND = join(ROOT, 'dist/cli/memoir.js');
const STAMP = join(BENCH, 'dist/built');

/** The time of the last change in a folder or of a file, in ms since 1970. */
function changedAt(path: string): number {
  const found = statSync(path);
  if (!found.isDirectory()) return found.mtimeMs;
  const within = readdirSync(path).filter((name) => !NOT_READ.test(name));
  return Math.max(found.mtimeMs, ...within.map((name) => changedAt(join(path, name))));
}

function isNewer(path: string, sources: readonly string[]): boolean {
  return existsSync(path) && sources.every((name) => changedAt(join(ROOT, name)) < statSync(path).mtimeMs);
}

/** Builds memoir and the benchmarks, to measure the published code. Skips what has not changed. */
export function build(): void {
  if (!isNewer(COMMAND, PACKAGE)) execFileSync('npm', ['run', '-s', 'build'], { cwd: ROOT, stdio: ['ignore', 2, 2] });
  if (isNewer(STAMP, SOURCES)) return;
  execFileSync('npx', ['tsc', '-p', join(BENCH, 'tsconfig.emit.json')], { cwd: ROOT, stdio: ['ignore', 2, 2] });
  writeFileSync(STAMP, '');
}

/** The command that runs the driver of a benchmark. */
export function driverCommand(bench: string, order: Order): Command {
  const driver = join(BENCH, 'dist/bench', bench, 'driver.js');
  const args = ['--expose-gc', `--max-old-space-size=${order.heap}`, driver, JSON.stringify(order)];
  return { name: JSON.stringify(order), program: process.execPath, args };
}

/** Runs a command to its end, and returns the JSON that it prints. @param timeout in ms */
export function runCommand({ name, program, args }: Command, timeout: number): unknown {
  const { status, signal, stdout } = spawnSync(program, args, {
    cwd: ROOT,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout,
  });
  if (status !== 0) throw new Error(`${name} exited with ${status ?? signal ?? 'no status'}`);
  return JSON.parse(stdout);
}

/** Runs a job in a new process, and prints how long it took. */
export function measure(bench: string, order: Order, round: number): Sample {
  const begin = Date.now();
  const measured = runCommand(driverCommand(bench, order), TIMEOUT) as Measured;
  const seconds = ((Date.now() - begin) / 1000).toFixed(0);
  console.error(`${JSON.stringify(order)}, round ${round}: ${seconds} s, load ${loadavg()[0]!.toFixed(1)}`);
  return { order, round, ...measured };
}

/** The items of a round, counted from 1. Each round begins with another one, so that none is always first or last. */
export function rotated<A>(items: readonly A[], round: number): readonly A[] {
  return items.map((_, k) => items[(round - 1 + k) % items.length]!);
}

/** The machine and the versions, including those of other measured programs. */
export function originOf(versions: Readonly<Record<string, string>>): Origin {
  return {
    made: new Date().toISOString(),
    machine: { cpu: cpus()[0]?.model ?? '?', cores: cpus().length, memory: totalmem() },
    versions: { node: process.versions.node, v8: process.versions.v8, memoir: version(), ...versions },
    commit: commit(),
  };
}

/** Writes results to a file that git ignores, and returns its path. */
export function save(results: Origin & { readonly bench: string; readonly smoke: boolean }): string {
  mkdirSync(RESULTS, { recursive: true });
  const name = `${results.smoke ? 'smoke-' : ''}${results.bench}-${results.made.replaceAll(/[:.]/g, '-')}.json`;
  writeFileSync(join(RESULTS, name), `${JSON.stringify(results, undefined, 1)}\n`);
  return `bench/results/${name}`;
}

function version(): string {
  return (JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string }).version;
}

/** Whether memoir and raftd have the same sources as at a commit. Benchmarks, tests and documents may differ. */
export function isProductOf(other: string): boolean {
  const paths = [...PACKAGE, 'raftd', 'package-lock.json', ':!cli/test', ':!*.md'];
  return spawnSync('git', ['diff', '--quiet', other, '--', ...paths], { cwd: ROOT }).status === 0;
}

/** The commit, with `-dirty` if something that the build reads differs from it. */
function commit(): string {
  const git = (...args: string[]) => spawnSync('git', args, { cwd: ROOT, encoding: 'utf8' });
  const { status, stdout } = git('rev-parse', '--short=12', 'HEAD');
  if (status !== 0) return 'unknown';
  const changed = git('status', '--porcelain', '--', ...SOURCES, ':!bench/results', ':!*.md').stdout;
  return changed === '' ? stdout.trim() : `${stdout.trim()}-dirty`;
}
