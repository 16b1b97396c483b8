// Removes the output of builds and coverage.
import { rmSync } from 'node:fs';

for (const folder of ['dist', 'coverage'])
  rmSync(new URL(`../../${folder}`, import.meta.url), { recursive: true, force: true });
