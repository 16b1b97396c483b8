import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';

const SCRIPT = join(root, 'test/support/processes/trace-dropped-code.ts');
const FLAGS = ['--expose-gc', '--trace-deopt', '--trace-deopt-verbose', '--import', 'tsx'];

// When a full collection finds no instance of a class, V8 drops all compiled code that depends on the class.
it('the compiled code of transactions, reads and scans survives a full garbage collection', () => {
  const trace = execFileSync(process.execPath, [...FLAGS, SCRIPT], { encoding: 'utf8', maxBuffer: 2 ** 28 });
  expect(trace).toContain('== true');
  const rounds = trace.split('== collection').slice(1);
  const dropped = new Set(
    rounds.flatMap((round) =>
      [...round.matchAll(/SharedFunctionInfo ([#\w]+)>.*weak objects/g)].map(([, name]) => name),
    ),
  );

  // Shows that the trace reports dropped functions.
  expect([...dropped]).toContain('sumShortLived');
  const writes = ['transact', 'run', '#call', 'update', '#normalize', '#normalForm', 'put', '#write', 'write'];
  const indexes = ['insert', 'remove', 'slotOf', 'hasKey', 'seek', 'take', 'changes', 'endTransaction'];
  const reads = ['read', 'get', 'scan', 'planFor', 'next', '#fill', '#takeBlock'];
  expect([...writes, ...indexes, ...reads].filter((name) => dropped.has(name))).toEqual([]);
});
