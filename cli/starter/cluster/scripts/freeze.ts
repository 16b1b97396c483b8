// Copies the definitions into a new release, which follows the newest one, or the one that --after names.
// Earlier releases never change, since a cluster may be running any of them.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';

import { checksumOf, importFile, readFiles, type Files } from '../files.ts';
import { DEFINITIONS, folderOf, frozenReleases, load, MANIFEST, verified } from '../releases.ts';

const releases = frozenReleases();
const [newest] = releases;
const { after } = parseArgs({ options: { after: { type: 'string' } } }).values;
const previous = after === undefined ? newest && verified(newest.number) : verified(Number(after));
const source = checksumOf(DEFINITIONS);

if (newest?.source === source && [newest.number, newest.after].includes(previous?.number)) {
  console.log(`Nothing has changed since release ${newest.number}.`);
  process.exit();
}

const number = (newest?.number ?? 0) + 1;
const folder = folderOf(number);
const draft = readFiles(DEFINITIONS);
const shared = previous && (await shareSchema(previous.schemaFrom));
write(folder, new Map([...draft, ...(shared ?? [])]));
try {
  await load(number);
} catch (cause) {
  rmSync(folder, { recursive: true });
  throw new Error('Nothing was frozen: a copy of the definitions does not load.', { cause });
}

const schemaFrom = shared ? previous.schemaFrom : number;
const release = { number, after: previous?.number, schemaFrom, source, checksum: checksumOf(folder) };
writeFileSync(MANIFEST, `${JSON.stringify([release, ...releases], undefined, 2)}\n`);
console.log(`Froze release ${number}, for ${previous ? `a cluster on release ${previous.number}` : 'a new cluster'}.`);
if (previous) console.log('If yours is on another release, run "npm run freeze -- --after NUMBER".');

/**
 * An activation converts no rows if both releases have the same table objects; equal copies do not count. So this
 * returns modules that re-export an earlier schema, if it is unchanged and loads without the commands and access rules.
 */
async function shareSchema(from: number): Promise<Files | undefined> {
  const schema = schemaOf(draft);
  if (!isDeepStrictEqual(schema, schemaOf(readFiles(folderOf(from))))) return undefined;
  const isolated = `${folder}-schema`;
  write(isolated, schema);
  try {
    const modules = new Map<string, string>();
    for (const path of schema.keys())
      if (/(?<!\.d)\.ts$/.test(path)) modules.set(path, reexport(from, path, await importFile(isolated, path)));
    return modules;
  } catch (error) {
    console.log(`The activation will convert all rows, since the schema does not load on its own. ${String(error)}`);
    return undefined;
  } finally {
    rmSync(isolated, { recursive: true });
  }
}

function schemaOf(files: Files): Files {
  return new Map([...files].filter(([path]) => !/^(commands|access)(\.ts$|\/)/.test(path)));
}

function reexport(from: number, path: string, module: object): string {
  const target = `${'../'.repeat(path.split('/').length)}${from}/${path}`;
  const clauses = 'default' in module ? ['*', '{ default }'] : ['*'];
  return clauses.map((clause) => `export ${clause} from '${target}';\n`).join('');
}

function write(target: string, files: Files): void {
  rmSync(target, { recursive: true, force: true }); // an interrupted freeze may have left it
  for (const [path, text] of files) {
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), text);
  }
}
