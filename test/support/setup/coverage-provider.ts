/**
 * Vitest's V8 coverage, for the files of `.compiled`. V8 reports positions in the code that ran. Vitest assumes that
 * Vite transformed that code, but Node loads these files as they are: see compile-sources.ts.
 */
import { readFile } from 'node:fs/promises';

import v8 from '@vitest/coverage-v8';
import type { BaseCoverageProvider, CoverageProvider, CoverageProviderModule } from 'vitest/node';

async function getProvider(): Promise<CoverageProvider> {
  const provider = (await v8.getProvider()) as CoverageProvider & BaseCoverageProvider;
  provider.transformFile = async (path) => ({
    code: await readFile(path, 'utf8'),
    map: JSON.parse(await readFile(`${path}.map`, 'utf8')),
  });
  return provider;
}

export default { ...v8, getProvider } satisfies CoverageProviderModule;
