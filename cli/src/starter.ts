import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

import type manifest from '../../package.json';

/** This is cli/starter in a checkout, and dist/starter in the package. */
const TEMPLATES = join(import.meta.dirname, '../starter');

/** The subfolder with the templates of a cluster. */
const CLUSTER = 'cluster';

/** The files of the single server that a cluster uses too. */
const SHARED_FILES = new Set([
  'Dockerfile.dockerignore',
  'code-version.ts',
  'config.ts',
  'login.ts',
  'package.json',
  join('scripts', 'development-store.ts'),
  join('scripts', 'parked.ts'),
  'stop-early.mjs',
  'tsconfig.json',
  'vitest.config.ts',
]);

/** The packages that every starter needs in addition to memoir. */
const STARTER_PACKAGES = {
  dependencies: ['@aws-sdk/client-s3', 'zod'],
  devDependencies: ['@types/node', 'typescript', 'vitest'],
} as const;

type TestedPackage = keyof typeof manifest.devDependencies;

interface StarterFile {
  /** Relative to the starter's folder. */
  readonly path: string;
  readonly text: string;
}

export interface Starter {
  readonly files: readonly StarterFile[];
  readonly packages: Readonly<Record<keyof typeof STARTER_PACKAGES, readonly TestedPackage[]>>;
  readonly scripts: Readonly<Record<string, string>>;
  readonly nextSteps: readonly string[];
}

export function serverStarter(folder: string): Starter {
  return {
    files: readTemplates(TEMPLATES, folder).filter(({ path }) => !path.startsWith(CLUSTER + sep)),
    packages: STARTER_PACKAGES,
    scripts: {
      dev: `node --watch ${folder}/main.ts --dev`,
      ...scriptsOf(folder, ['seed', 'reset', 'plan', 'resume', 'parked']),
      // npm passes SIGTERM only to its shell, and dash does not pass it on. These two never run on Windows.
      supervise: `exec memoir supervise --folder ${folder} --restart-hung`,
      // The shell knows npm's process id even if npm is killed while Node starts.
      deploy: `DEPLOY_PARENT=$PPID exec memoir deploy --folder ${folder}`,
    },
    nextSteps: ['npm install', 'npm run test', 'npm run seed', 'npm run dev'],
  };
}

export function clusterStarter(folder: string, hasPrebuiltRaftd: boolean): Starter {
  const stage = hasPrebuiltRaftd ? 'packages' : 'compiled';
  const shared = serverStarter(folder).files.filter(({ path }) => SHARED_FILES.has(path));
  // The shared files are one level up among the templates, but in the same folder in a project.
  const own = readTemplates(join(TEMPLATES, CLUSTER), folder).map(({ path, text }) => ({
    path,
    text: text.replaceAll(/(?<=(?:from|import) ')\.\.\/[^']+/g, (imported) => importInProject(path, imported)),
  }));
  return {
    files: [...shared, ...own].map(({ path, text }) => ({ path, text: text.replace('__stage__', stage) })),
    packages: STARTER_PACKAGES,
    scripts: {
      dev: `memoir-raftd build --unless-prebuilt && node ${folder}/scripts/dev.ts`,
      ...scriptsOf(folder, ['reset', 'certificates', 'parked']),
    },
    nextSteps: ['npm install', 'npm run test', 'npm run dev'],
  };
}

/** Removes a level from an import that leaves the templates of the cluster. */
function importInProject(file: string, imported: string): string {
  if (!join(dirname(file), imported).startsWith('..')) return imported;
  return imported.replace(/^\.\.\//, dirname(file) === '.' ? './' : '');
}

/** The scripts of every starter, and one for each of the named files in its folder `scripts`. */
function scriptsOf(folder: string, names: readonly string[]): Starter['scripts'] {
  return {
    start: `node ${folder}/main.ts`,
    test: `vitest run --root ${folder}`,
    typecheck: `tsc -p ${folder}`,
    ...Object.fromEntries(names.map((name) => [name, `node ${folder}/scripts/${name}.ts`])),
  };
}

/**
 * The suffix `.template` hides a file from tools: npm does not pack a .gitignore (see "files" in
 * `npm help package.json`), and a tsconfig.json would override ours.
 */
function readTemplates(dir: string, folder: string): readonly StarterFile[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(dir, path)).isFile())
    .map((path) => ({
      path: path.replace(/\.template$/, ''),
      text: readFileSync(join(dir, path), 'utf8').replaceAll('__folder__', folder),
    }));
}
