import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { serve } from '../../../../src/entries/server.js';
import {
  authenticate,
  bankTables,
  poster,
  queue,
  servedBank,
  servedTables,
} from '../../../support/servers/served-bank.js';

const command = commandOn(bankTables);
const refusing = (data: unknown) =>
  command(
    t.unknown,
    (_tx, userMessage) => {
      throw new Rejection('Full', 'for the operator', data, { userMessage: userMessage as string });
    },
    { allow: true },
  );
const commands = { refuse: refusing({ max: 3 }), refuseWithFunction: refusing(() => 1) };
const refuse = (input: unknown, name = 'refuse') => ({ name, input });

function servedMachine() {
  const fsm = createFsm({ tables: servedTables, commands });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  return { store: fsm.store, post: poster(serve(fsm, { commands, authenticate, propose })) };
}

describe.each([
  ['a store', () => servedBank({ commands })],
  ['a state machine', servedMachine],
])('the message for the user, from %s', (_, served) => {
  const position = expect.anything();

  it('is in the outcome and in its repetition, without the message for the operator', async () => {
    const { post } = served();
    const outcome = { status: 'rejected', position, code: 'Full', data: { max: 3 }, userMessage: 'It is full.' };
    const request = queue(1, [refuse('It is full.')]);
    expect((await post(request)).body.outcomes).toEqual([outcome]);
    expect((await post(request)).body.outcomes).toEqual([{ ...outcome, repeated: true }]);
  });

  it('is in the problem of a single command', async () => {
    const { body } = await served().post({ id: '1', ...refuse('It is full.') });
    expect(body).toMatchObject({ status: 422, code: 'Full', userMessage: 'It is full.' });
    expect(JSON.stringify(body)).not.toContain('operator');
  });

  it('is left out if it has more than 1,000 characters', async () => {
    const { body } = await served().post(queue(1, [refuse('x'.repeat(1000)), refuse('x'.repeat(1001))]));
    expect(body.outcomes.map((one: { userMessage?: string }) => one.userMessage?.length)).toEqual([1000, undefined]);
  });

  it('stays if the data cannot be stored', async () => {
    const { body } = await served().post(queue(1, [refuse('It is full.', 'refuseWithFunction')]));
    expect(body.outcomes).toEqual([{ status: 'rejected', position, code: 'Full', userMessage: 'It is full.' }]);
  });

  it('is not stored unless it is a string', async () => {
    const { store, post } = served();
    await post(queue(1, [refuse(null)]));
    const stored = store.now()['memoir.outcomes'].get(['ada', 'c', 1]);
    expect(stored?.refusal).toStrictEqual({ code: 'Full', data: { max: 3 } });
  });
});

it('the answer of a state machine has both messages', () => {
  const fsm = createFsm({ tables: bankTables, commands });
  const answer = fsm.apply({ index: 1, term: 1, data: fsm.encode('refuse', 'It is full.') });
  expect(answer).toMatchObject({ code: 'Full', message: 'for the operator', userMessage: 'It is full.' });
});
