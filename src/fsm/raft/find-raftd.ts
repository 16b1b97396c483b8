import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

import { parseJson } from '../../core/facade.js';

/** The SHA-256 of each prebuilt raftd, by system. scripts/release/release.mjs adds this file to memoir's package. */
const HASHES = 'dist/raftd-hashes.json';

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
  const hashes = parseJson(await readFile(path, 'utf8')) as Record<string, string>;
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
