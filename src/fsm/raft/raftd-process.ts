import { execFile, spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { MemoirError, messageOf, show } from '../../core/facade.js';

/** What raftd prints without arguments. raftd/main.go has the same text. */
const PROTOCOL = 'memoir-raftd 2';
const BUILD = 'npx --no-install memoir-raftd build';
const CHECK_MS_MAX = 30_000;
/** The line with which raftd ends itself: by `fatal` in raftd/logging.go, or by Go's runtime (runtime/panic.go). */
const FATAL = /(?:^panic|fatal error): (.+)/;

export interface RaftdProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves when the process has ended, with its signal or its exit code. */
  readonly ended: Promise<string>;
  /** Why the process has ended itself, if it has said so. Call it after `ended`. */
  readonly reason: () => string | undefined;
}

/** The SHA-256 of each prebuilt raftd, by system. scripts/release/release.mjs adds this file to memoir's package. */
const HASHES = 'dist/raftd-hashes.json';

/** Starts raftd, which waits for its options on stdin. */
export async function spawnRaftd(binary: string | undefined, onLog: (line: string) => void): Promise<RaftdProcess> {
  const child = spawn(await checkedBinary(binary), ['serve']);
  let reason: string | undefined;
  createInterface({ input: child.stderr }).on('line', (line) => {
    reason ??= FATAL.exec(line)?.[1];
    onLog(line);
  });
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(messageOf(error)));
    child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  });
  return { child, ended, reason: () => reason };
}

async function checkedBinary(given: string | undefined): Promise<string> {
  const advice =
    given === undefined
      ? `install both tarballs of one release of memoir, or build raftd with "${BUILD}"`
      : `build it with "${BUILD} --out ${given}"`;
  let binary: string;
  let protocol: string;
  try {
    binary = given ?? (await findRaftd(packageRoot(), process.platform, process.arch));
    protocol = (await promisify(execFile)(binary, { timeout: CHECK_MS_MAX })).stdout.trim();
  } catch (cause) {
    const message = `cannot run raftd (${messageOf(cause).trim()}): ${advice}`;
    throw new MemoirError('OptionInvalid', message, { path: 'binary', cause });
  }
  if (protocol === PROTOCOL) return binary;
  const message = `${binary} has the protocol ${show(protocol)}, not ${show(PROTOCOL)}: ${advice}`;
  throw new MemoirError('OptionInvalid', message, { path: 'binary' });
}

function packageRoot(): string {
  return dirname(createRequire(import.meta.url).resolve('memoir/package.json'));
}

/**
 * Returns the path of a local build of raftd, or else of the one in the package `memoir-raftd`. Anyone can publish a
 * package of that name, so this loads no code from it, and accepts only the file that was released with this memoir.
 *
 * @param root the folder of memoir's package
 * @throws an error that says why there is no such file
 */
export async function findRaftd(root: string, platform: string, arch: string): Promise<string> {
  const name = platform === 'win32' ? 'raftd.exe' : 'raftd';
  const built = join(root, 'raftd', 'bin', name);
  if (existsSync(built)) return built;

  const system = `${platform}-${arch}`;
  const expected = await releasedHash(root, system);
  const prebuilt = join(prebuiltPackage(root), system, name);
  const bytes = await readFile(prebuilt);
  if (createHash('sha256').update(bytes).digest('hex') !== expected)
    throw new Error(`${prebuilt} was not released with this memoir: its SHA-256 differs`);
  return prebuilt;
}

async function releasedHash(root: string, system: string): Promise<string> {
  const path = join(root, HASHES);
  if (!existsSync(path)) throw new Error('this memoir is not from "npm run release", so it accepts no prebuilt raftd');
  const hashes = JSON.parse(await readFile(path, 'utf8')) as Record<string, string>;
  const hash = hashes[system];
  if (hash === undefined) throw new Error(`releases have no prebuilt raftd for ${system}`);
  return hash;
}

function prebuiltPackage(root: string): string {
  try {
    return dirname(createRequire(join(root, 'package.json')).resolve('memoir-raftd/package.json'));
  } catch (cause) {
    throw new Error('it is neither built nor installed', { cause });
  }
}
