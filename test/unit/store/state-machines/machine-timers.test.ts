import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn, Rejection, sessionTables } from '../../../../src/entries/commands.js';
import { getTimer, schedule, table, valueProjection, type MemoirError } from '../../../../src/entries/index.js';
import { markCommand } from '../../../../src/fsm/command-encoding.js';
import { ENCODE_CALL, type ReplicatedFsm } from '../../../../src/fsm/replicated-fsm.js';
import type { AnyFsm } from '../../../../src/tools/testing/fsm-checks.js';
import { Log, machine, Note } from '../../../support/state-machines/job-log.js';

/** A machine whose errors all have this wording, as they would with one version of a library. */
function machineSaying(wording: string) {
  const errors: MemoirError[] = [];
  const fail = (): never => {
    throw new TypeError(wording);
  };
  const checked = table(Note.extend({ size: z.number().min(1, wording) }), { primaryKey: 'id' });
  const events = { Seen: Note };
  const command = commandOn({ checked }, events);
  const run = command(z.string(), (tx, how) => {
    if (how === 'schema') tx.checked.insert({ id: 'a', size: 0 });
    if (how === 'rejection') throw new Rejection('Late', wording);
    fail();
  });
  const set = command(z.string(), (tx, how) => {
    if (how === 'event') schedule(tx, 'Seen', { id: 'a' }, { at: 0, key: 'k' });
    else schedule(tx, run, how, { at: 0, key: 'k', repeat: how === 'repeats' ? 'failing' : undefined });
  });
  const fsm = machine({
    tables: { checked, ...sessionTables() },
    commands: { run, set },
    projections: [valueProjection({ name: 'seen', events, value: z.number(), initial: 0, on: { Seen: fail } })],
    repeats: { failing: fail },
    onError: (error: MemoirError) => void errors.push(error),
  });
  return { fsm, errors };
}

function park(how: string, rulesVersion: number) {
  const log = new Log();
  const { fsm: leader } = machineSaying('the old wording');
  for (const data of machineSaying('').fsm.setupEntries()) log.append(markCommand(data, rulesVersion));
  log.catchUp(leader);
  log.run(leader, 'set', how);
  log.append(leader.timerEntries()[0]!);
  log.catchUp(leader);
  // This entry has the state hash after the parking.
  log.add(leader);
  return { log, leader };
}

const storedError = (fsm: AnyFsm) => getTimer(fsm.store.now(), 'k')?.parked?.error;

describe('a later version that rewords an error', () => {
  it.each([
    ['handler', 'CommandFailed'],
    ['schema', 'RowInvalid'],
    ['event', 'ProjectionFailed'],
  ])('replays a parked timer to the same state, and reports its own cause: %s', (how, code) => {
    const { log, leader } = park(how, 3);
    const { fsm: later, errors } = machineSaying('the new wording');
    log.expectAgreement(leader, later);
    expect(storedError(later)).toBe(`the timer has failed with the code ${code}`);
    const message = expect.stringContaining('the new wording');
    expect(errors).toMatchObject([{ message, key: ['k'], cause: { message } }]);
  });

  it('stores the text of an entry whose leader has found the error', () => {
    const { log, leader } = park('repeats', 3);
    const { fsm: later } = machineSaying('the new wording');
    log.expectAgreement(leader, later);
    expect(storedError(later)).toContain('the old wording');
  });

  it.each(['handler', 'schema', 'rejection'])("stores the same outcome of a client's call: %s", (how) => {
    const log = new Log();
    const { fsm: leader } = machineSaying('the old wording');
    log.lead(leader);
    const call = { user: { id: 'ada' }, retentionMs: 1e9, client: 'c', sequence: 1, confirmed: 0 };
    log.append((leader as never as ReplicatedFsm)[ENCODE_CALL]('run', how, call));
    expect(log.catchUp(leader)).toMatchObject({ message: expect.stringContaining('the old wording') });
    log.add(leader);
    log.expectAgreement(leader, machineSaying('the new wording').fsm);
  });
});

it('stores the message in a timer that an entry of 0.14 parks', () => {
  expect(storedError(park('handler', 2).leader)).toBe('the old wording');
});
