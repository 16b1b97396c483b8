import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { root } from '../../../support/repository/repository.js';

const entry = (name: string): string => JSON.stringify(pathToFileURL(join(root, `src/entries/${name}.ts`)).href);

// It runs in a process of its own, since vitest replaces the bindings of `import`.
const PROGRAM = `
  import { randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto';
  import * as t from 'io-ts';
  import { commandOn } from ${entry('commands')};
  import { createFsm } from ${entry('fsm')};

  const calls = [() => randomUUID(), () => randomBytes(1), () => randomInt(9), () => randomFillSync(new Uint8Array(1))];
  for (const call of calls) {
    const commands = { draw: commandOn({})(t.null, () => void call()) };
    const fsm = createFsm({ events: { Drawn: t.strict({}) }, tables: {}, commands });
    try {
      console.log(fsm.apply({ index: 1, term: 1, data: fsm.encode('draw', null) }).status);
    } catch (error) {
      console.log(error.code, call() !== undefined);
    }
  }`;

it('a bare machine halts at the imported functions of node:crypto, which still work outside its commands', () => {
  const args = ['--import', 'tsx', '--input-type=module', '--eval', PROGRAM];
  expect(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })).toBe('ImpureFold true\n'.repeat(4));
});
