import { afterAll, beforeAll, expect, it } from 'vitest';

import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

const databaseUrl = await createDatabase();
let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/crashing-effect-process.ts');
});
afterAll(() => processes.remove());

it.concurrent.each(['folder', 'one writer', 'many writers', 'tenants in folders', 'tenants in PostgreSQL'])(
  'parks the delivery that kills its process, and no other: %s',
  { timeout: 90_000 },
  async (kind) => {
    const lines: string[] = [];
    for (let life = 1; life <= 8 && !lines.includes('closed'); life++) {
      const process = processes.start(kind, life, kind, databaseUrl);
      // This rejects if the process kills itself.
      await process.until(() => process.lines.includes('closed')).catch(() => undefined);
      lines.push(...process.lines);
    }
    const printed = (start: string) => lines.filter((line) => line.startsWith(start));
    expect(printed('parked')).toEqual([
      'parked p1: the process has crashed 3 times in a row during or just after an attempt. The crashes may have ' +
        'another cause: if so, retry the delivery',
    ]);
    // Nothing is recorded of the first attempt. The later event of the stream waits.
    expect(printed('begin p')).toEqual(Array.from({ length: 4 }, () => 'begin p1'));
    expect([...new Set(printed('end'))]).toEqual(['end a1', 'end a2']);
  },
);
