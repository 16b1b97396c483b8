import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { TestProcesses } from '../../support/processes/test-processes.js';

it('the saga of the shop ends in the same way, at whichever point its process is killed', async () => {
  const processes = await TestProcesses.open('test/support/processes/checkout-process.ts');
  onTestFinished(() => processes.remove());
  const run = (log: string, point: number) =>
    spawnSync(process.execPath, [processes.script, join(processes.dir, log), `${point}`], {
      encoding: 'utf8',
      timeout: 30_000,
    });
  let point = 1;
  for (; run(`shop-${point}`, point).signal === 'SIGKILL'; point++) {
    const { stdout, stderr, status } = run(`shop-${point}`, Infinity);
    expect({ point, stderr, status }).toEqual({ point, stderr: '', status: 0 });
    expect(JSON.parse(stdout), `killed at point ${point}`).toEqual({
      orders: { prompt: 'paid', declined: 'cancelled', late: 'refunded' },
      stock: 4,
      overdue: [{ key: 'pay-late', at: 900_000, command: 'cancel' }],
      timers: [],
      ledger: ['charge prompt', 'charge late', 'refund late'],
    });
  }
  // Nine batches of the saga, six points in the provider, and the batches that record deliveries.
  expect(point).toBeGreaterThan(16);
});
