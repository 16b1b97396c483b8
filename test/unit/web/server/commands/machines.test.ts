import { readFileSync } from 'node:fs';

import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../../src/entries/avro.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { serve } from '../../../../../src/entries/server.js';
import { platform } from '../../../../../src/platform/platform.js';
import { createBank, proposeEntries } from '../../../../compatibility/golden/generators/nodes/entries.js';
import {
  add,
  authenticate,
  bankCommands,
  bankTables,
  command,
  open,
  poster,
  queue,
  results,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';

const commands = {
  ...bankCommands,
  broken: command(t.null, (tx) => tx.accounts.insert({ id: 'b', owner: 'ada', balance: 'secret' as never }), {
    allow: true,
  }),
  double: command(
    z
      .number()
      .transform((n) => 2 * n)
      .pipe(z.number()),
    (_tx, n) => n,
    { allow: true },
  ),
};

function cluster(deliver = (apply: () => unknown): unknown => apply()) {
  const nodes = [0, 1].map(() => createFsm({ tables: servedTables, commands, codec: avro, checkPurity: { every: 1 } }));
  const errors: unknown[] = [];
  const posts = nodes.map((fsm, own) => {
    const apply = (data: Uint8Array) => {
      const entry = { index: fsm.appliedIndex + 1, term: 1, data };
      return nodes.map((node) => node.apply(entry))[own];
    };
    const propose = (data: Uint8Array) => deliver(() => apply(data)) as never;
    return poster(serve(fsm, { commands, authenticate, propose, onError: (error) => errors.push(error) }));
  });
  return { nodes, errors, post: posts[0]!, postToOther: posts[1]! };
}

describe('a served state machine', () => {
  it('reports the invalid row of a handler, as a store does, and tells the caller where', async () => {
    const machine = cluster();
    const bank = servedBank({ commands });
    for (const { post, errors } of [machine, bank]) {
      await post(queue(1, [open('a'), open('a'), add(-1), { name: 'add' }]));
      const request = { id: '1', name: 'broken', input: null };
      const { body } = await post(request);
      expect(body).toMatchObject({ code: 'RowInvalid', detail: expect.stringMatching(/invalid row.*onError/) });
      expect(JSON.stringify(body)).not.toContain('secret');
      expect(errors.map(String)).toEqual([expect.stringContaining('balance is "secret"')]);
    }
    const stored = machine.nodes[1]!.store.read((db) => db['memoir.commandIds'].get(['ada', '1']));
    expect(stored).toBeUndefined();
    await expect(bank.handler.run('broken' as 'ids', null, { user: { id: 'ada' } })).rejects.toThrow(
      /invalid row.*onError/,
    );
  });

  it('answers as a served store does, on any node, and after a restore', async () => {
    const { nodes, post, postToOther } = cluster();
    const store = servedBank({ commands });
    const list = [
      open('a'),
      open('a'),
      add(3),
      add(-4),
      { name: 'add' },
      { name: 'ids' },
      { name: 'double', input: 2 },
    ];
    const withoutPositions = ({ body }: { body: { outcomes: object[] } }) =>
      body.outcomes.map((one: object) => ({ ...one, position: 0 }));
    for (const request of [queue(1, list), { commands: list.map((one, i) => ({ id: `${i}`, ...one })) }]) {
      expect(withoutPositions(await post(request))).toEqual(withoutPositions(await store.post(request)));
      await nodes[1]!.restore(nodes[0]!.snapshot().persist());
      expect(withoutPositions(await postToOther(request))).toEqual(withoutPositions(await store.post(request)));
    }
    expect(nodes[1]!.stateHash()).toBe(nodes[0]!.stateHash());
    expect(nodes[0]!.store.head).toBe(nodes[0]!.appliedIndex);
    expect(nodes[0]!.store.batch(1).meta).toEqual({
      actor: 'ada',
      command: 'open',
      index: 1,
      outcome: 'accepted',
      term: 1,
    });
  });

  it('keeps the order if the log reverses and doubles proposals', async () => {
    const waiting: (() => void)[] = [];
    const { nodes, post } = cluster(async (apply) => {
      const answer = new Promise((resolve) => waiting.unshift(() => resolve([apply(), apply()][1])));
      await Promise.resolve();
      for (const deliver of waiting.splice(0)) deliver();
      return answer;
    });
    expect(results(await post(queue(1, [open('a'), add(2), add(-2)])))).toEqual([undefined, 2, 0]);
    expect(results(await post({ commands: [add(1), add(-1)].map((one, i) => ({ id: `${i}`, ...one })) }))).toEqual([
      1, 0,
    ]);
    expect(nodes[1]!.store.now().accounts.get('a')?.balance).toBe(0);
  });

  it('answers 503 if a proposal fails, and does not run the command twice when it comes again', async () => {
    let hasFailed = false;
    const { post, errors } = cluster((apply) => {
      const answer = apply();
      if (hasFailed) return answer;
      hasFailed = true;
      throw new Error('leadership lost');
    });
    const request = { id: '1', ...open('a') };
    expect([(await post(request)).body.code, errors.length]).toEqual(['OutcomeUnknown', 1]);
    expect((await post(request)).body).toMatchObject({ status: 'accepted', repeated: true });
  });

  it('passes only index, term and time to plain entries, and rejects those that need a user', () => {
    const info = commandOn(bankTables)(t.null, (_tx, _input, entry) => entry, { allow: true });
    const fsm = createFsm({ tables: servedTables, commands: { ...bankCommands, info } });
    const data = fsm.encode('info', null, { at: 3 });
    const { value } = fsm.apply({ index: 1, term: 2, data }) as { value?: unknown };
    expect([data[0], value]).toStrictEqual([10, { index: 1, term: 2, at: 3 }]);
    expect(fsm.apply({ index: 2, term: 2, data: fsm.encode('open', 'a') })).toMatchObject({ code: 'UserMissing' });
  });
});

describe('entries of format 2', () => {
  const golden = JSON.parse(
    readFileSync(new URL('../../../../compatibility/golden/entries-2.json', import.meta.url), 'utf8'),
  );
  const entries: Uint8Array[] = golden.entries.map((text: string) => new Uint8Array(Buffer.from(text, 'base64')));

  it('replay to the same state', () => {
    const fsm = createBank();
    const answers = fsm.applyBatch(entries.map((data, i) => ({ index: i + 1, term: 1, data })));
    expect(answers.map(({ status }) => status[0]).join('')).toBe('aarraaa');
    expect(fsm.stateHash()).toBe(golden.stateHash);
  });

  function stopClock(): void {
    const now = vi.spyOn(platform, 'clock').mockReturnValue(golden.at);
    onTestFinished(() => now.mockRestore());
  }

  it('are written with the same bytes by a machine that has applied an older entry', async () => {
    stopClock();
    const fsm = createBank();
    const apply = fsm.apply.bind(fsm);
    apply({ index: 1, term: 1, data: Uint8Array.of(1, ...fsm.encode('open', 'z').subarray(1)) });
    vi.spyOn(fsm, 'apply').mockImplementation((entry) => apply({ ...entry, index: entry.index + 1 }));
    expect(await proposeEntries(fsm)).toEqual(golden.entries);
  });

  it('differ only in the first byte from those of format 11, which an empty machine writes', async () => {
    stopClock();
    const marked = entries.map((data) => Buffer.from([11, ...data.subarray(1)]).toString('base64'));
    expect(await proposeEntries()).toEqual(marked);
  });

  it('are invalid if they are cut short, or the machine has no session tables', () => {
    const fsm = createFsm({ tables: servedTables, commands: bankCommands, onInvalid: 'skip' });
    const data = entries[0]!;
    for (let end = 1; end < data.length; end++)
      expect(fsm.apply({ index: end, term: 1, data: data.subarray(0, end) }).status).toBe('skipped');
    const without = createFsm({ tables: bankTables, commands: bankCommands });
    expect(() => without.apply({ index: 1, term: 1, data })).toThrow('needs the sessionTables');
  });
});
