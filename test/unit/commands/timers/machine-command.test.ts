import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { valueCoder } from '../../../../src/codecs/schema/value-coder.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { listTimers, schedule, unschedule } from '../../../../src/entries/index.js';
import { replay } from '../../../../src/entries/replay.js';
import { encodeCommand } from '../../../../src/fsm/command-encoding.js';
import { cancel, command, Order, orders, place, tables, timesIn } from '../../../support/stores/timed-orders.js';

describe('a state machine', () => {
  function machines() {
    const all = { ...orders, onError() {}, checkPurity: { every: 1 } };
    const [leader, follower] = [createFsm(all), createFsm(all)];
    const entries: { index: number; term: number; data: Uint8Array }[] = [];
    const propose = (data: Uint8Array) => {
      entries.push({ index: leader.appliedIndex + 1, term: 1, data });
      const answer = leader.apply(entries.at(-1)!);
      expect([follower.apply(entries.at(-1)!), follower.stateHash()]).toEqual([answer, leader.stateHash()]);
      return answer;
    };
    const set = (id: string, more = {}) => propose(leader.encode('place', { id, at: 10, ...more }, { at: 1 }));
    return { leader, entries, propose, set };
  }

  it('runs, rejects and parks alike on all nodes, even if an entry is proposed twice', () => {
    const { leader, propose, set } = machines();
    for (const id of ['again', 'rejected', 'failing']) set(id);
    const due = leader.timerEntries({ at: 30 });
    expect([...due, ...due].map(propose)).toMatchObject([
      { status: 'accepted' },
      { status: 'rejected', code: 'Shipped' },
      { status: 'rejected', code: 'CommandFailed' },
      ...due.map(() => ({ status: 'skipped' })),
    ]);
    expect(leader.store.batch(5).meta).toMatchObject({
      outcome: 'rejected',
      code: 'Shipped',
      timer: { key: 'rejected' },
    });
    expect([timesIn(leader.store.now()), listTimers(leader.store.now())]).toMatchObject([
      { again: 1 },
      [
        { key: 'failing', parked: { error: 'the timer has failed with the code CommandFailed' } },
        { key: 'again', at: 31 },
      ],
    ]);
  });

  it.each([
    ['set', 'EventUnknown'],
    ['list', 'OptionInvalid'],
    ['unset', 'OptionInvalid'],
  ])('keeps the outcome of an entry of 0.12 that tries to %s a timer without events', (name, code) => {
    const commands = {
      cancel,
      set: command(z.null(), (tx) => schedule(tx, cancel, { id: 'a' }, { at: 0 })),
      list: command(z.null(), (tx) => listTimers(tx).length),
      unset: command(z.null(), (tx) => unschedule(tx, 'a')),
    };
    using machine = createFsm({ tables, commands, previous: {}, onError() {} });
    const data = encodeCommand({ name, version: 1, at: 1, input: valueCoder(z.null()).encode(null) });
    expect(machine.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'rejected', code });
  });

  describe('in a replay', () => {
    async function replayed(at: number | undefined) {
      const { leader, entries, propose, set } = machines();
      for (const id of ['again', 'rejected', 'b']) set(id, id === 'b' ? { repeat: 50 } : {});
      for (const now of [30, 90]) leader.timerEntries({ at: now }).forEach(propose);
      const handler = vi.fn();
      const fixed = command(Order, handler);
      const commands = {
        cancel: fixed,
        place: command(place.schema, (tx, { id, ...when }) =>
          schedule(tx, fixed, { id }, { ...when, key: id, ...(at && { at }) }),
        ),
      };
      const fork = await leader.store.fork({ at: 0 });
      onTestFinished(() => fork.close());
      const report = await replay(leader.store, { onto: fork, commands, entries });
      expect(handler).not.toHaveBeenCalled();
      return { store: leader.store, fork, report };
    }

    it('copies the writes of a firing, and schedules the commands of the replay', async () => {
      const { store, fork, report } = await replayed(undefined);
      expect([report.differences, timesIn(fork.now())]).toEqual([[], { again: 2, b: 2 }]);
      expect(listTimers(fork.now())).toEqual(listTimers(store.now()));
      expect(report.warnings).toMatchObject([{ kind: 'skipped', command: 'cancel' }]);
    });

    it('leaves out a firing whose timer is no longer due', async () => {
      const { fork } = await replayed(5000);
      expect(timesIn(fork.now())).toEqual({});
    });
  });
});
