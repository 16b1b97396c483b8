import { type } from 'arktype';
import type * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { replay } from '../../../../src/entries/replay.js';
import { command, commands, recordedShop } from '../../../support/servers/recorded-shop.js';
import { replayed, withDeposits } from '../../../support/servers/replayed-shop.js';

it('says which handlers have not run, however short the lists are', async () => {
  const { store, send } = await withDeposits(1);
  for (const name of ['signUp', 'statement', 'signUp']) await send(name, 'a');
  store.compact(3);
  using onto = await store.fork({ at: 2 });
  const { signUp, statement, pay } = commands;
  expect((await replay(store, { onto, commands: { signUp, statement, pay }, listMax: 0 })).skipped).toEqual([
    { reason: 'NotRun', name: 'signUp', from: 3, to: 5, message: expect.stringContaining('in 2 batches: a part of') },
    {
      reason: 'NotRetained',
      name: 'statement',
      from: 4,
      to: 4,
      message: expect.stringContaining('no longer retained'),
    },
    { reason: 'NoInput', name: 'pay', message: 'pay: the range has no input for it' },
  ]);
});

describe('a recorded input', () => {
  async function verdictOf(before: object, after: object, input: object = { code: 'AB1 2CD' }) {
    const release = (schema: object) => ({
      note: command(schema as typeof t.unknown, (_tx, given) => given, { allow: true }),
    });
    const { store, send } = recordedShop({}, { commands: release(before) });
    await send('note', input);
    const { report } = await replayed(store, {}, { commands: release(after) });
    return [report.verdict, ...(report.skipped ?? []).map(({ reason }) => reason)].join(' ');
  }
  const Loose = z.object({ code: z.string() });

  it.each([
    ['Zod', z.object({ code: z.string().max(5) })],
    ['Zod with trim', z.object({ code: z.string().trim().max(5) })],
    ['Zod with a default', z.object({ code: z.string().max(5).default('') })],
    ['a refinement', Loose.refine(({ code }) => !code.includes(' '))],
    ['a field beside a transform', z.object({ code: z.string().max(5), n: z.number().transform(Math.abs).optional() })],
    ['Valibot', v.object({ code: v.pipe(v.string(), v.trim(), v.maxLength(5)) })],
    ['ArkType', type({ code: 'string < 5' })],
  ])('is validated again by %s', async (_, stricter) => {
    expect(await verdictOf(Loose, stricter)).toBe('different NotRun');
  });

  const longer = (code: string) => `${code} UK`;

  it.each([
    ['Zod', z.object({ code: z.lazy(() => z.string().max(7).transform(longer).pipe(z.string())) })],
    ['a late change of case', z.object({ code: z.string().uppercase().toLowerCase() })],
    ['Valibot', v.object({ code: v.pipe(v.string(), v.maxLength(7), v.transform(longer), v.string()) })],
    ['ArkType', type({ code: type('string < 8').pipe(longer, type('string')) })],
  ])('that %s has transformed is replayed, and listed', async (_, schema) => {
    expect(await verdictOf(schema, schema)).toBe('same NotValidated');
  });

  it.each([
    [z.string().toLowerCase(), 'different'],
    [z.string().max(5).catch(''), 'different'],
    [z.string().overwrite(longer), 'same NotValidated'],
    [z.string().transform(longer).pipe(z.string()), 'same NotValidated'],
  ])('is transformed by a new schema only if the transform is idempotent (%#)', async (code, expected) => {
    expect(await verdictOf(Loose, z.object({ code }))).toBe(expected);
  });

  it('may have a default that fails the checks', async () => {
    const schema = z.object({ code: z.string().min(1).default('') });
    expect(await verdictOf(schema, schema, {})).toBe('same');
  });

  it('is not refused by a check that reads the clock', async () => {
    const Future = z.object({ at: z.number().refine((at) => at > Date.now()) });
    expect(await verdictOf(z.object({ at: z.number() }), Future, { at: 5 })).toBe('same NotValidated');
  });
});
