import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

import { messageOf } from 'memoir';

import memoirManifest from '../../../package.json' with { type: 'json' };
import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { adoptTarballs } from '../starter-tarball.js';
import { clusterStarter, serverStarter, type Starter } from '../starter.js';

const DEPENDENCY_SECTIONS = ['dependencies', 'devDependencies', 'optionalDependencies', 'peerDependencies'] as const;

type Manifest = Partial<Record<(typeof DEPENDENCY_SECTIONS)[number] | 'scripts' | 'engines', Record<string, string>>>;

/**
 * The starter gets a folder of its own, with its own module type, tsconfig.json and .gitignore, so that it neither
 * depends on the project's settings nor changes them. All checks come before the first write.
 */
export async function runInit(
  terminal: Terminal,
  project: string,
  { folder, cluster }: { readonly folder: string; readonly cluster?: boolean },
): Promise<void> {
  // The name appears unquoted in scripts.
  if (!/^\w[\w-]*$/.test(folder))
    throw new Failure(EXIT.usage, `--folder must be a name of letters, digits, "_" and "-", got "${folder}"`);
  const target = join(project, folder);
  const manifestPath = join(project, 'package.json');
  const { manifest, original } = readManifest(manifestPath);
  if (isOccupied(target))
    throw new Failure(
      EXIT.usage,
      `${target} already exists, so nothing was changed: choose another name with --folder`,
    );
  const hasPrebuiltRaftd = manifest.dependencies?.['memoir-raftd'] !== undefined;
  const starter = cluster ? clusterStarter(folder, hasPrebuiltRaftd) : serverStarter(folder);
  const renamed = addScripts(manifest, starter, folder);
  addPackages(manifest, starter);
  // Package managers and hosting platforms read this field only at the project's root.
  (manifest.engines ??= {})['node'] ??= memoirManifest.engines.node;
  accessSync(manifestPath, constants.W_OK);
  const tarballNotes = adoptTarballs(project, manifest.dependencies);

  // The instructions must not point to a script of the project, whose `reset` could do anything.
  const withScriptNames = (text: string) => text.replaceAll(/(?<=npm run )\w+/g, (name) => renamed.get(name) ?? name);
  for (const { path, text } of starter.files) {
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), withScriptNames(text), { flag: 'wx' });
  }
  writeFileSync(manifestPath, formatLike(original, manifest));
  const gitNotes = ignorePackages(project);

  const lines = [
    `Created ${target}, and added its scripts and dependencies to ${manifestPath}.`,
    ...[...renamed].map(([name, other]) => `Kept your script "${name}"; the starter's is "${other}".`),
    ...tarballNotes,
    ...gitNotes,
    '\nNext, run in the project:',
    ...starter.nextSteps.map((step) => `  ${withScriptNames(step)}`),
    `\n${join(target, 'README.md')} shows how to send a request, and how to deploy.`,
  ];
  await terminal.write(`${lines.join('\n')}\n`);
}

function readManifest(path: string): { readonly manifest: Manifest; readonly original: string } {
  const advice = 'install the tarball of memoir in your project, and run "memoir init" there';
  if (!existsSync(path)) throw new Failure(EXIT.usage, `${path} does not exist: ${advice}`);
  const original = readFileSync(path, 'utf8');
  let manifest: Manifest | null;
  try {
    // Trimming also removes a byte order mark.
    manifest = JSON.parse(original.trim()) as Manifest | null;
  } catch (error) {
    throw new Failure(EXIT.usage, `${path} is not valid JSON: ${messageOf(error)}`);
  }
  if (manifest === null || !dependsOn(manifest, 'memoir'))
    throw new Failure(EXIT.usage, `${path} does not depend on memoir: ${advice}`);
  return { manifest, original };
}

function dependsOn(manifest: Manifest, name: string): boolean {
  return DEPENDENCY_SECTIONS.some((section) => manifest[section]?.[name] !== undefined);
}

function isOccupied(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (!stats.isDirectory() || readdirSync(path).length > 0);
}

/** Returns the new names of the scripts whose usual names are taken. */
function addScripts(manifest: Manifest, starter: Starter, folder: string): ReadonlyMap<string, string> {
  const scripts = (manifest.scripts ??= {});
  const renamed = new Map<string, string>();
  for (const [name, command] of Object.entries(starter.scripts)) {
    const prefixed = `${folder}:${name}`;
    const free = [name, prefixed].find((one) => scripts[one] === undefined || scripts[one] === command);
    if (free === undefined)
      throw new Failure(EXIT.usage, `the scripts "${name}" and "${prefixed}" exist: choose another name with --folder`);
    scripts[free] = command;
    if (free !== name) renamed.set(name, free);
  }
  return renamed;
}

/** Adds the missing packages, in the versions that memoir is tested with. */
function addPackages(manifest: Manifest, { packages }: Starter): void {
  for (const section of ['dependencies', 'devDependencies'] as const)
    for (const name of packages[section])
      if (!dependsOn(manifest, name)) (manifest[section] ??= {})[name] = memoirManifest.devDependencies[name];
}

/** The packages are installed above the starter's folder, so its own .gitignore cannot name them. Returns notes. */
function ignorePackages(project: string): readonly string[] {
  const path = join(project, '.gitignore');
  if (lstatSync(path, { throwIfNoEntry: false }) === undefined) {
    writeFileSync(path, 'node_modules/\n', { flag: 'wx' });
    return [`Created ${path}, which ignores node_modules.`];
  }
  const isNamed = existsSync(path) && readFileSync(path, 'utf8').includes('node_modules');
  return isNamed
    ? []
    : [`Kept your ${path}, which does not name node_modules: make sure that git ignores that folder.`];
}

/** Keeps the file's indentation and line endings. */
function formatLike(original: string, manifest: Manifest): string {
  const text = `${JSON.stringify(manifest, undefined, /^[ \t]+/m.exec(original)?.[0] ?? 2)}\n`;
  return original.includes('\r\n') ? text.replaceAll('\n', '\r\n') : text;
}
