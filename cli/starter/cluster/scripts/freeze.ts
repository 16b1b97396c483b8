// Copies the definitions into a new release. The newest release so far becomes `previous`; with --replace, it is
// discarded instead. A number is never reused, so a node refuses to start if the discarded release was active.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';

import { checksumOf, DEFINITIONS, folderOf, frozenReleases, MANIFEST, readFiles, type Files } from '../releases.js';

const { replace } = parseArgs({ options: { replace: { type: 'boolean' } } }).values;
const [newest, older] = frozenReleases();
const [previous, discarded] = replace ? [older, newest] : [newest, older];
const next = (newest?.number ?? 0) + 1;
const draft = readFiles(DEFINITIONS);

if (newest?.checksum === checksumOf(DEFINITIONS)) {
  console.log(`Nothing has changed since release ${newest.number}.`);
  process.exit();
}

const releases = [write(next, draft)];
if (previous) releases.push(write(previous.number, shareSchema(originalFiles(previous.number))));
writeFileSync(MANIFEST, `${JSON.stringify(releases, undefined, 2)}\n`);
if (discarded) rmSync(folderOf(discarded.number), { recursive: true });
console.log(`Froze release ${next}, for ${previous ? `a cluster on release ${previous.number}` : 'a new cluster'}.`);

/** An activation converts no rows if both releases have the same table objects. Equal copies do not count. */
function shareSchema(files: Files): Files {
  const schema = schemaOf(files);
  if (!isDeepStrictEqual(schema, schemaOf(draft))) return files;
  const modules = [...schema.keys()].filter((path) => path.endsWith('.ts'));
  return new Map([...files, ...modules.map((path) => [path, reexport(path, next)] as const)]);
}

/** Reverts `shareSchema`. */
function originalFiles(release: number): Files {
  const files = new Map(readFiles(folderOf(release)));
  for (const [path, text] of readFiles(folderOf(next - 1)))
    if (files.get(path) === reexport(path, next - 1)) files.set(path, text);
  return files;
}

/** The schema may depend on any file, except those of the commands and the access rules. */
function schemaOf(files: Files): Files {
  return new Map([...files].filter(([path]) => !/^(commands|access)(\.ts$|\/)/.test(path)));
}

function reexport(path: string, release: number): string {
  const up = '../'.repeat(path.split('/').length);
  return `export * from '${up}${release}/${path.replace(/\.ts$/, '.js')}';\n`;
}

function write(number: number, files: Files) {
  const folder = folderOf(number);
  for (const [path, text] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return { number, checksum: checksumOf(folder) };
}
