import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn, sessionTables } from '../../../src/entries/commands.js';
import { groupBy, sum } from '../../../src/entries/folds.js';
import { schedule, valueProjection } from '../../../src/entries/index.js';
import { markCommand, stampOf } from '../../../src/fsm/command-encoding.js';
import { ENCODE_CALL, type ReplicatedFsm } from '../../../src/fsm/replicated-fsm.js';
import type { AnyFsm } from '../../../src/tools/testing/fsm-checks.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import {
  command,
  Job,
  jobs,
  jobsWith,
  Log,
  machine,
  Note,
  notes,
  started,
} from '../../support/state-machines/job-log.js';
import { restoredFrom } from '../../support/state-machines/paying-machine.js';
import { bytesOf } from '../../support/state-machines/row-machine.js';

const edited = { commands: { add: command(Job, (tx, job) => void tx.jobs.insert({ ...job, owner: 'bo' })) } };
const encodeJob = (fsm: AnyFsm, id: string, options = {}) => fsm.encode('add', { id, kind: id } as never, options);
const ownersIn = (fsm: AnyFsm) => [...fsm.store.now()['jobs']!.scan()].map((job) => (job as { owner?: string }).owner);
const haltOf = (log: Log, fsm: AnyFsm) => errorOf(() => log.catchUp(fsm));
const DIFFERS = { code: 'EntryInvalid', reason: 'StateDiffers' };

describe('a machine with another state than the proposer', () => {
  it('halts before the next entry, and names both hashes', () => {
    const { log, leader } = started();
    const index = leader.appliedIndex;
    log.add(leader);
    const other = machine(edited);
    for (const _ of [1, 2]) expect(haltOf(log, other)).toMatchObject({ ...DIFFERS, offset: leader.appliedIndex });
    expect(other.appliedIndex).toBe(index);
    expect(haltOf(log, other).message).toContain(
      `had the state hash ${leader.stateHash(index)} at index ${index}, but this machine had ${other.stateHash()}`,
    );
  });

  it("halts with onInvalid: 'skip'", () => {
    const { log, leader } = started();
    log.add(leader);
    expect(haltOf(log, machine({ ...edited, onInvalid: 'skip' }))).toMatchObject(DIFFERS);
  });

  it('halts after a fold was edited without a new version', () => {
    const see = commandOn({ jobs }, { Seen: Note })(Note, (tx, note) => void tx.emit('Seen', note));
    const counting = (step: number) => {
      const on = { Seen: (n: number) => n + step };
      const seen = valueProjection({ name: 'seen', events: { Seen: Note }, value: z.number(), initial: 0, on });
      return { commands: { see }, projections: [seen] };
    };
    const { log, leader } = started(counting(1));
    log.run(leader, 'see', { id: 'a' });
    log.add(leader);
    expect(haltOf(log, machine(counting(2)))).toMatchObject(DIFFERS);
  });

  it('halts at an entry that was encoded several entries earlier', () => {
    const { log, leader } = started();
    const early = encodeJob(leader, 'early');
    for (const id of ['a', 'b', 'c']) log.append(encodeJob(machine(), id));
    log.append(early);
    expect(haltOf(log, machine(edited))).toMatchObject({ ...DIFFERS, offset: log.entries.at(-1)!.index });
  });

  const call = { user: { id: 'ada' }, retentionMs: 1000, id: 'request', digest: 1 };
  it.each<readonly [string, (leader: AnyFsm) => Uint8Array]>([
    ['a command with an id', (leader) => encodeJob(leader, 'a', { id: 'request' })],
    ["a server's call", (leader) => (leader as never as ReplicatedFsm)[ENCODE_CALL]('remind', { id: 'b' }, call)],
    ['a timer', (leader) => leader.timerEntries()[0]!],
  ])('halts at the entry of %s', (_, encode) => {
    const remind = commandOn({ jobs }, { Seen: Note })(Note, (tx, note) => schedule(tx, 'Seen', note, { at: tx.at }));
    const options = { tables: sessionTables(), commands: { remind } };
    const log = new Log();
    const leader = machine(options);
    log.lead(leader);
    log.run(leader, 'remind', { id: 'a' });
    log.add(leader);
    log.append(encode(leader));
    expect(log.catchUp(leader)).toMatchObject({ status: 'accepted' });
    log.expectAgreement(leader, machine(options));
    const other = machine({ ...options, commands: { remind, ...edited.commands } });
    expect(haltOf(log, other)).toMatchObject({ ...DIFFERS, offset: leader.appliedIndex });
  });

  it('does not halt its peers with what it encodes after its own halt', () => {
    const { log, leader } = started();
    log.add(leader);
    const other = machine(edited);
    expect(haltOf(log, other)).toMatchObject(DIFFERS);
    log.append(encodeJob(other, 'forwarded'));
    expect(log.catchUp(leader)).toMatchObject({ status: 'accepted' });
  });
});

describe('an operator', () => {
  it("continues with the proposer's state", async () => {
    const { log, leader } = started();
    log.add(leader);
    const other = machine(edited);
    expect(haltOf(log, other)).toMatchObject(DIFFERS);
    const corrected = await restoredFrom(leader, machine());
    log.add(leader);
    log.add(leader);
    log.expectAgreement(leader, corrected);
  });

  it('continues with the state of a halted machine, although the log has more entries with wrong hashes', async () => {
    const { log, leader: trusted } = started();
    const wrong = machine(edited);
    log.catchUp(wrong);
    for (const _ of [1, 2, 3]) log.add(wrong);
    const late = encodeJob(wrong, 'late');
    expect(haltOf(log, trusted)).toMatchObject(DIFFERS);
    const unchecked = await restoredFrom(trusted, machine({ stateHash: false }));
    log.catchUp(unchecked);
    const snapshot = await bytesOf(unchecked);
    const [first, second, stillEdited] = [machine(), machine(), machine(edited)];
    for (const fsm of [first, second, stillEdited]) await fsm.restore(snapshot);
    log.append(late);
    log.catchUp(first);
    log.add(first);
    log.expectAgreement(first, second);
    expect(ownersIn(second)).toEqual(['ada', 'ada', 'ada', 'ada', 'ada', undefined]);
    expect(haltOf(log, stillEdited)).toMatchObject(DIFFERS);
  });
});

describe('a correct machine', () => {
  it('applies the entries of a proposer that is behind or empty, and an entry that is proposed again', () => {
    const { log, leader } = started();
    const behind = machine();
    log.catchUp(behind);
    const retried = encodeJob(leader, 'retried');
    log.append(retried);
    log.catchUp(leader);
    log.add(leader);
    for (const data of [encodeJob(behind, 'behind'), encodeJob(machine(), 'empty'), retried]) log.append(data);
    expect(leader.applyBatch(log.entries.slice(-3))).toMatchObject(
      ['accepted', 'accepted', 'rejected'].map((status) => ({ status })),
    );
    log.expectAgreement(leader, behind, machine(), machine({ keep: { batches: 1 } }));
  });

  it.each([true, false])('applies all entries if only one side has hashes (the proposer: %s)', (stateHash) => {
    const { log, leader } = started({ stateHash });
    log.add(leader);
    expect(log.catchUp(machine({ stateHash: !stateHash }))).toMatchObject({ status: 'accepted' });
  });

  const migrate = { jobs: { 2: (job: object) => ({ ...job, owner: 'bo' }) } };

  it('applies an entry that was encoded before the state was converted for new definitions', async () => {
    const { log, leader } = started();
    const early = encodeJob(leader, 'early');
    const next = await restoredFrom(leader, machine({ migrate }));
    expect(next.stateHash()).not.toBe(leader.stateHash());
    log.lead(next, { redefine: true });
    log.append(early);
    expect(log.catchUp(next)).toMatchObject({ status: 'accepted' });
  });

  it('applies the setup entries that follow a skipped redefine', async () => {
    const { log, leader } = started();
    const next = await restoredFrom(leader, machine({ ...edited, rowBytesMax: 5000 }));
    log.add(leader);
    const statuses = Array.from(next.setupEntries({ redefine: true }), (data) => {
      log.append(data);
      log.catchUp(next);
      return log.catchUp(leader)!.status;
    });
    expect(statuses).toEqual(['skipped', 'accepted']);
  });

  it('converts the state of a log that has recorded no definitions', async () => {
    const log = new Log();
    const leader = machine();
    log.add(leader);
    const next = await restoredFrom(leader, machine({ migrate }));
    for (const _ of [1, 2]) log.add(leader);
    expect(log.catchUp(next)).toMatchObject({ status: 'accepted' });
  });

  it('restarts with additions while its peers lack them', async () => {
    const Sale = Note.extend({ cents: z.number() });
    const selling = (indexes: object, tables = {}) => {
      const sales = jobsWith({ indexes }, Sale.extend({ kind: z.string() }));
      const sell = commandOn({ sales })(Sale, (tx, sale) => void tx.sales.put({ ...sale, kind: 'all' }));
      const total = groupBy({ name: 'total', of: { sales }, by: 'kind', measures: { sum: sum('cents' as never) } });
      return { tables: { sales, ...tables }, commands: { sell }, projections: [total] };
    };
    const { log, leader } = started(selling({}));
    for (const cents of [0.1, 0.2, 1e17, 0.3]) log.run(leader, 'sell', { id: String(cents > 0.1), cents });
    const next = await restoredFrom(leader, machine(selling({ byCents: ['cents'] }, { notes })));
    for (const _ of [1, 2]) log.add(leader);
    log.expectAgreement(leader, next);
  });

  it('applies an entry that is retried in the log of a restored backup', async () => {
    const { log, leader } = started();
    const backup = await bytesOf(leader);
    // The time of this entry holds for all later ones, so that only the lineage tells the logs apart.
    const at = leader.store.lastBatch()!.at + 1000;
    log.append(encodeJob(leader, 'lost', { at }));
    log.catchUp(leader);
    const retried = encodeJob(leader, 'retried');
    const next = machine();
    await next.restoreBackup(backup, { lineage: 'restored' });
    const newLog = new Log();
    for (const data of next.setupEntries({ at })) newLog.append(data);
    while (newLog.entries.length < log.entries.length) newLog.append(encodeJob(machine(), 'new', { at }));
    newLog.append(retried);
    expect(newLog.catchUp(next)).toMatchObject({ status: 'accepted' });
  });

  it('applies an entry that a machine of another log with the same lineage has encoded', () => {
    const [one, other] = [started(), started()] as const;
    const later = Date.now() + 1000;
    for (const [i, { log, leader }] of [one, other].entries()) {
      log.append(encodeJob(leader, `only in ${i}`, { at: later + i }));
      log.catchUp(leader);
    }
    one.log.append(encodeJob(other.leader, 'foreign'));
    expect(one.log.catchUp(one.leader)).toMatchObject({ status: 'accepted' });
  });

  it('applies an entry whose proposer was at a later index', () => {
    const { log, leader } = started();
    const ahead = machine(edited);
    ahead.applyBatch([...log.entries, { index: 99, term: 1, data: encodeJob(machine(), 'a', { at: 0 }) }]);
    log.append(encodeJob(ahead, 'b'));
    expect(log.catchUp(leader)).toMatchObject({ status: 'accepted' });
  });
});

it('stamps no entry before the rules are switched', () => {
  const log = new Log();
  const leader = machine();
  for (const data of machine().setupEntries()) log.append(markCommand(data, 2));
  log.lead(leader);
  log.add(leader);
  expect(log.entries.map(({ data }) => data[0])).toEqual(log.entries.map(() => 7));
  log.lead(leader, { upgrade: true });
  expect(stampOf(encodeJob(leader, 'a'))).toHaveLength(28);
});
