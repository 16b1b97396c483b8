import { expect } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm, type Entry, type SetupOptions } from '../../../src/entries/fsm.js';
import { table, type Tables } from '../../../src/entries/index.js';
import type { AnyFsm } from '../../../src/tools/testing/fsm-checks.js';
import { errorOf } from '../assertions/thrown-errors.js';

export const Job = z.object({ id: z.string(), kind: z.string(), owner: z.string().optional() });
export const Note = z.object({ id: z.string() });
export const jobsWith = (options = {}, row: z.ZodObject = Job) =>
  table(row as typeof Job, { primaryKey: 'id', ...options });
export const jobs = jobsWith();
export const notes = table(Note, { primaryKey: 'id' });
export const command = commandOn({ jobs, notes });
export const add = command(Job, (tx, job) => void tx.jobs.insert(job));

export interface Changes {
  readonly tables?: Tables;
  readonly commands?: object;
  readonly [option: string]: unknown;
}

export const machine = ({ tables, commands, ...options }: Changes = {}): AnyFsm =>
  createFsm({
    tables: { jobs, ...tables },
    commands: { add, ...commands },
    events: { Seen: Note },
    lineage: 'jobs',
    ...options,
  } as never);

/** A replicated log. */
export class Log {
  readonly entries: Entry[] = [];

  append(data: Uint8Array): void {
    this.entries.push({ index: 2 * this.entries.length + 1, term: 1, data });
  }

  /** Returns the answer to the last entry. */
  catchUp(fsm: AnyFsm) {
    return fsm.applyBatch(this.entries).at(-1);
  }

  /** Returns the statuses of the setup entries. */
  lead(leader: AnyFsm, options?: SetupOptions): string[] {
    this.catchUp(leader);
    return Array.from(leader.setupEntries(options), (data) => (this.append(data), this.catchUp(leader)!.status));
  }

  run(leader: AnyFsm, name: string, input: unknown) {
    this.append(leader.encode(name, input as never));
    return this.catchUp(leader)!;
  }

  add(leader: AnyFsm) {
    return this.run(leader, 'add', { id: `j${this.entries.length}`, kind: `k${this.entries.length}`, owner: 'ada' });
  }

  expectAgreement(...machines: AnyFsm[]): void {
    for (const fsm of machines) this.catchUp(fsm);
    expect(new Set(machines.map((fsm) => `${fsm.appliedIndex} ${fsm.stateHash()}`)).size).toBe(1);
  }

  /** Expects that a machine halts at its next entry, and changes nothing. */
  expectHalt(fsm: AnyFsm, text: string): void {
    const before = [fsm.appliedIndex, fsm.store.head, fsm.stateHash()];
    const expected = { code: 'EntryInvalid', reason: 'DefinitionsDiffer', message: expect.stringContaining(text) };
    for (const _ of [1, 2]) expect(errorOf(() => this.catchUp(fsm))).toMatchObject(expected);
    expect([fsm.appliedIndex, fsm.store.head, fsm.stateHash()]).toEqual(before);
  }
}

export function started(options: Changes = {}) {
  const log = new Log();
  const leader = machine(options);
  log.lead(leader);
  log.add(leader);
  return { log, leader };
}
