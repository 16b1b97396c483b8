import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createFsm } from '../../../../../src/entries/fsm.js';
import { serve } from '../../../../../src/entries/server.js';
import {
  add,
  authenticate,
  command,
  poster,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';

const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const PARENT_ID = '00f067aa0ba902b7';
const IDS = `${TRACE_ID}-${PARENT_ID}`;
const traceparent = `00-${IDS}-01`;
const commands = { traced: command(t.null, (_tx, _input, { trace }) => trace ?? {}, { allow: true }) };
const call = { id: '1', name: 'traced', input: null };

/** The trace that a handler gets, which must also be in the batch. */
async function recorded(headers: Record<string, string>, options: object = { trace: true }) {
  const { store, post } = servedBank({ commands, ...options });
  const { body } = await post({ commands: [call] }, headers);
  const { value } = body.outcomes[0];
  expect(store.batch(1).meta).toEqual({ actor: 'ada', command: 'traced', ...value });
  return value as unknown;
}

describe('the option trace', () => {
  it('records the headers, only if it is on', async () => {
    const headers = { traceparent, tracestate: 'a=1 ,, t@b=x y' };
    expect(await recorded(headers)).toEqual({ traceparent, tracestate: 'a=1,t@b=x y' });
    expect(await recorded(headers, {})).toEqual({});
    expect(await recorded({})).toEqual({});
  });

  it('reads a later version as version 00', async () => {
    expect(await recorded({ traceparent: `cc-${IDS}-ff-more` })).toEqual({ traceparent });
  });

  it.each([
    `ff-${IDS}-01`,
    `00-${IDS}`,
    `00-${IDS}-01-more`,
    `cc-${IDS}-01more`,
    `00-${'0'.repeat(32)}-${PARENT_ID}-01`,
    `00-${TRACE_ID}-${'0'.repeat(16)}-01`,
    traceparent.toUpperCase(),
    `${traceparent}, ${traceparent}`,
  ])('ignores the traceparent %s, and its tracestate', async (invalid) => {
    expect(await recorded({ traceparent: invalid, tracestate: 'a=1' })).toEqual({});
  });

  it('ignores a tracestate that is invalid or too long', async () => {
    const long = ['a', 'b'].map((key) => `${key}=${'x'.repeat(256)}`).join();
    const many = Array.from({ length: 33 }, (_, i) => `k${i}=1`).join();
    for (const tracestate of ['', 'A=1', 'a=', 'a=b=c', 'a=é', long, many])
      expect(await recorded({ traceparent, tracestate })).toEqual({ traceparent });
  });

  it('takes only the valid trace of a function, and reports its failures', async () => {
    expect(await recorded({}, { trace: () => ({ traceparent, actor: 'eve' }) })).toEqual({ traceparent });
    const errors: unknown[] = [];
    const onError = (error: unknown) => errors.push(error);
    for (const trace of [() => undefined, () => ({ traceparent: 5 }), () => BigInt('x'), () => Promise.resolve({})])
      expect(await recorded({ traceparent }, { trace, onError })).toEqual({});
    expect(errors).toMatchObject([{ name: 'SyntaxError' }, { path: 'trace' }]);
  });

  it('records the trace of a rejection, and keeps it when the command is sent again', async () => {
    const { store, post } = servedBank({ trace: true });
    await post({ id: '1', ...add(1) }, { traceparent });
    await post({ id: '1', ...add(1) }, { traceparent: `00-${IDS}-00` });
    expect(store.batch(store.head).meta).toMatchObject({ outcome: 'rejected', traceparent });
  });

  it('reaches every node of a state machine through the entry', async () => {
    using leader = createFsm({ tables: servedTables, commands });
    using follower = createFsm({ tables: servedTables, commands });
    const propose = (data: Uint8Array) => {
      expect(follower.apply({ index: 1, term: 1, data })).toMatchObject({ value: { traceparent } });
      return leader.apply({ index: 1, term: 1, data });
    };
    await poster(serve(leader, { authenticate, commands, propose, trace: true }))(call, { traceparent });
    for (const node of [leader, follower]) expect(node.store.batch(1).meta).toMatchObject({ traceparent });
  });

  it('must be a boolean or a function', () => {
    expect(() => servedBank({ trace: 'yes' })).toThrow('must be true, false or a function');
  });
});
