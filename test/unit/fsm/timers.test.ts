import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { listTimers, schedule, type NextTime } from '../../../src/entries/index.js';
import { decodeCommand, encodeCommand, markCommand } from '../../../src/fsm/command-encoding.js';
import { events, reminders, tables, textsOf } from '../../support/stores/reminders.js';

const Input = t.strict({ text: t.string, at: t.number, repeat: t.union([t.string, t.undefined]) });
const remind = commandOn(tables, events)(Input, (tx, { text, ...when }) =>
  schedule(tx, 'Reminded', { text }, { ...when, key: text, meta: { by: 'ada', index: -1 } }),
);

/** Only the leader has the functions of `repeats`. */
function cluster(repeats: Record<string, NextTime> = {}) {
  const { definitions, errors } = reminders();
  const options = { ...definitions, commands: { remind }, checkPurity: { every: 1 } };
  const leader = createFsm({ ...options, repeats });
  const follower = createFsm(options);
  const propose = (data: Uint8Array): string => {
    const entry = { index: leader.appliedIndex + 1, term: 1, data };
    const answer = leader.apply(entry);
    expect([follower.apply(entry), follower.stateHash()]).toEqual([answer, leader.stateHash()]);
    return answer.status;
  };
  const set = (text: string, at: number, repeat?: string) =>
    propose(leader.encode('remind', { text, at, repeat }, { at: 1 }));
  return { leader, follower, errors, propose, set };
}

describe('the timers of a state machine', () => {
  it('fire through log entries, and only once even if an entry is proposed twice', () => {
    const { leader, follower, propose, set } = cluster({ soon: (after) => after.getTime() + 7 });
    set('b', 20, 'soon');
    set('a', 10);
    expect(leader.timerEntries({ at: 9 })).toEqual([]);
    const entries = leader.timerEntries({ at: 30 });
    expect([...entries, ...entries].map(propose)).toEqual(['accepted', 'accepted', 'skipped', 'skipped']);
    expect([textsOf(follower.store), listTimers(follower.store.now())]).toMatchObject([['a', 'b'], [{ at: 37 }]]);
    expect(follower.store.batch(3).meta).toMatchObject({ by: 'ada', index: 3, timer: { key: 'a', at: 10 } });
  });

  it.each(['a', 'earlier'])('skip a stale firing entry if the timer "%s" was scheduled before it is applied', (key) => {
    const { leader, propose, set } = cluster();
    set('a', 10);
    const entries = leader.timerEntries({ at: 30 });
    set(key, 5);
    expect(entries.map(propose)).toEqual(['skipped']);
  });

  it('are parked on every node, and are in snapshots', async () => {
    const { leader, follower, errors, propose, set } = cluster();
    set('bad', 1);
    set('a', 2, 'unknown');
    set('b', 50);
    expect(leader.timerEntries({ at: 30 }).map(propose)).toEqual(['rejected', 'rejected']);
    expect(errors.filter(({ reason }) => reason === 'TimerParked')).toHaveLength(4);
    await follower.restore(leader.snapshot().persist());
    expect(follower.timerEntries({ at: 50 }).map(propose)).toEqual(['accepted']);
    expect(follower.store.stats().timers).toMatchObject({ waiting: 0, parked: 2 });
  });

  it('keep their due time when they are scheduled again with the same `repeat`', () => {
    const { leader, follower, propose, set } = cluster({ soon: (after) => after.getTime() + 7 });
    set('a', 10, 'soon');
    expect([set('a', 50, 'soon'), listTimers(follower.store.now())]).toMatchObject(['accepted', [{ at: 10 }]]);
    expect(leader.timerEntries({ at: 30 }).map(propose)).toEqual(['accepted']);
    expect([textsOf(follower.store), listTimers(follower.store.now())]).toMatchObject([['a'], [{ at: 37 }]]);
  });

  it('keep an overdue run, and are not postponed, under the rules of 0.14', async () => {
    const { leader, follower, propose, set } = cluster({ soon: (after) => after.getTime() + 7 });
    for (const data of leader.setupEntries({ at: 1 })) propose(markCommand(data, 2));
    set('a', 10, 'soon');
    expect(set('a', 11, 'soon')).toBe('rejected');
    propose(leader.encode('remind', { text: 'a', at: 50, repeat: 'soon' }, { at: 20 }));
    await follower.restore(leader.snapshot().persist());
    expect(leader.timerEntries({ at: 30 }).map(propose)).toEqual(['accepted']);
    expect([textsOf(follower.store), listTimers(follower.store.now())]).toMatchObject([['a'], [{ at: 50 }]]);
  });

  it('refuse a time in seconds, by the time of the entry', () => {
    const { leader, propose } = cluster();
    const at = Date.now();
    expect(propose(leader.encode('remind', { text: 'a', at: at / 1000, repeat: undefined }, { at }))).toBe('rejected');
  });

  it('wake the leader when one is due, and do not fire by themselves', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const { leader, set } = cluster();
    const woken = leader.waitForTimer().then(() => Date.now());
    const at = Date.now() + 90_000;
    set('a', at);
    await vi.advanceTimersByTimeAsync(200_000);
    expect([await woken, textsOf(leader.store)]).toEqual([at, []]);
    await expect(leader.waitForTimer({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'WaitAborted' });
  });

  it('are parked everywhere if the leader lacks their type, and halt a follower that lacks it', async () => {
    const { leader: knowing, propose } = cluster();
    // Entries without the mark of the current rules, under which the restore would be refused.
    const set = (text: string, at: number) =>
      propose(encodeCommand(decodeCommand(knowing.encode('remind', { text, at, repeat: undefined }, { at: 1 }))!));
    set('a', 1);
    set('b', 2);
    const others = { Other: t.strict({}) };
    const idle = commandOn(tables, others)(t.null, () => undefined);
    const lacking = createFsm({ tables, events: others, commands: { idle }, onError() {} });
    await lacking.restore(knowing.snapshot().persist());
    const parking = { index: 3, term: 1, data: lacking.timerEntries({ at: 9 })[0]! };
    expect([knowing.apply(parking).status, lacking.apply(parking).status]).toEqual(['rejected', 'rejected']);
    const firing = { index: 4, term: 2, data: knowing.timerEntries({ at: 9 })[0]! };
    expect(knowing.apply(firing).status).toBe('accepted');
    expect(() => lacking.apply(firing)).toThrow(/cannot fire its timer.*has halted/);
  });
});
