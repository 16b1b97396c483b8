import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** This is cli/starter in a checkout, and dist/starter in the package. */
const TEMPLATES = join(import.meta.dirname, '../starter');

/** The packages that the starter needs in addition to memoir. */
export const STARTER_PACKAGES = {
  dependencies: ['tsx', 'zod'],
  devDependencies: ['@types/node', 'typescript', 'vitest'],
} as const;

export function starterScripts(folder: string): Readonly<Record<string, string>> {
  return {
    dev: `tsx watch ${folder}/main.ts --dev`,
    start: `node --import tsx ${folder}/main.ts`,
    test: `vitest run --root ${folder}`,
    typecheck: `tsc -p ${folder}`,
    seed: `node --import tsx ${folder}/scripts/seed.ts`,
    reset: `node --import tsx ${folder}/scripts/reset.ts`,
    plan: `node --import tsx ${folder}/scripts/plan.ts`,
  };
}

/**
 * Returns the starter's files, with paths relative to its folder. The suffix `.template` hides a file from tools: npm
 * does not pack a .gitignore (see "files" in `npm help package.json`), and a tsconfig.json would override ours.
 */
export function starterFiles(): readonly { readonly path: string; readonly text: string }[] {
  return readdirSync(TEMPLATES, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(TEMPLATES, path)).isFile())
    .map((path) => ({ path: path.replace(/\.template$/, ''), text: readFileSync(join(TEMPLATES, path), 'utf8') }));
}
