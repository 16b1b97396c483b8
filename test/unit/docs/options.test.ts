import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../src/entries/index.js';
import { root } from '../../support/repository/repository.js';

it('docs/options.md lists every option of a store', () => {
  const page = readFileSync(join(root, 'docs/options.md'), 'utf8');
  const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
  let message = '';
  try {
    // @ts-expect-error there is no such option
    createStore({ tables, unknown: 1 });
  } catch (error) {
    message = String(error);
  }
  const names = /use (.+)$/.exec(message)![1]!.split(', ');
  expect(names).toContain('tables');
  expect(names.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});
