import type { Commands } from '../../commands/command-types.js';
import { decodeCommand } from '../../fsm/command-encoding.js';
import { DEFINITIONS } from '../../fsm/setup.js';
import type { Entry, Fsm } from '../../fsm/types.js';
import { COMMAND_IDS, MemoirError, type Tables } from '../../core/facade.js';
import { COMPACT, internalsOf } from '../../store/facade.js';
import { withShiftedClock } from './shifted-clock.js';
import { findDifference } from './difference.js';
import { bytesOf, foreignSnapshot } from './foreign-snapshot.js';
import type { OtherProcess } from './other-process.js';

/** A state machine without its type parameters. */
export type AnyFsm = Fsm<Tables, Commands<Tables>>;

/** A generated command, and parameters for how its entry is delivered. */
interface Command {
  readonly name: string;
  readonly input: unknown;
  /** Indexes skipped before the entry, for machines that allow gaps. */
  readonly gap: number;
  /** Time since the previous proposal, in ms. */
  readonly later: number;
  /** A random number from 0 to 1, for the choices of a check. */
  readonly chance: number;
  /** The bytes of a setup entry, which has no name and input. */
  readonly data?: Uint8Array;
}

export type CommandLog = readonly Command[];

interface Results {
  readonly answers: readonly unknown[];
  /** Undefined for entries after which the hash was not read. */
  readonly hashes: readonly (string | undefined)[];
}

/** The properties of a state machine, each checked on one log. A check throws if the property does not hold. */
export class FsmChecks {
  readonly #create: () => AnyFsm;
  readonly #gaps: boolean;

  /** @param gaps true if logs skip indexes */
  constructor(create: () => AnyFsm, gaps: boolean) {
    this.#create = create;
    this.#gaps = gaps;
  }

  /** Puts the setup entries of a new machine before a log. */
  withSetup(log: CommandLog): CommandLog {
    using machine = this.#create();
    return [...Array.from(machine.setupEntries({ at: 0 }), (data) => ({ ...log[0]!, later: 0, data })), ...log];
  }

  encodesDeterministically(log: CommandLog): void {
    using machine = this.#create();
    for (const { name, input } of log) {
      const one = machine.encode(name, input as never, { at: 0 });
      const other = machine.encode(name, withReversedFields(input) as never, { at: 0 });
      assertEqual(`the bytes of ${name}`, [...other], [...one]);
    }
  }

  appliesDeterministically(log: CommandLog): void {
    const entries = this.#entries(log);
    const shifted = withShiftedClock(() => this.#replay(entries));
    assertSameResults(entries, shifted, this.#replay(entries));
  }

  appliesInBatches(log: CommandLog): void {
    const entries = this.#entries(log);
    using machine = this.#create();
    const answers: unknown[] = [];
    const hashes: (string | undefined)[] = [];
    for (const group of groups(log, entries)) {
      answers.push(...machine.applyBatch(group));
      hashes.push(...group.slice(1).map(() => undefined), machine.stateHash());
    }
    assertSameResults(entries, { answers, hashes }, this.#replay(entries));
  }

  ignoresRepeatedEntries(log: CommandLog): void {
    const entries = this.#entries(log);
    using machine = this.#create();
    const hashes: string[] = [];
    const answers = entries.map((entry, i) => {
      const answer = machine.apply(entry);
      const repeated = entries[Math.floor(log[i]!.chance * (i + 1))]!;
      const expected = { status: 'repeated', index: repeated.index };
      assertEqual(`the answer to the repeated entry ${repeated.index}`, machine.apply(repeated), expected);
      assertEqual('appliedIndex after a repeated entry', machine.appliedIndex, entry.index);
      hashes.push(machine.stateHash());
      return answer;
    });
    assertSameResults(entries, { answers, hashes }, this.#replay(entries));
  }

  async continuesFromSnapshot(log: CommandLog): Promise<void> {
    using restored = this.#create();
    await this.#restoreAndContinue(restored, log);
  }

  async needsNoHistory(log: CommandLog): Promise<void> {
    using restored = this.#create();
    const { store } = restored;
    await this.#restoreAndContinue(restored, log, false, () => internalsOf(store)[COMPACT]!(store.head));
  }

  async replacesStateOnRestore(log: CommandLog): Promise<void> {
    const entries = this.#entries(log);
    using restored = this.#create();
    // Entries in reverse, at higher indexes if gaps are allowed. The restore must remove all of their effects.
    const first = this.#gaps ? entries.at(-1)!.index + 1 : 1;
    restored.applyBatch(entries.toReversed().map(({ data }, i) => ({ index: first + i, term: 9, data })));
    await this.#restoreAndContinue(restored, log);
  }

  async snapshotsWhileApplying(log: CommandLog): Promise<void> {
    using restored = this.#create();
    await this.#restoreAndContinue(restored, log, true);
  }

  /** Restores the snapshot of a machine that has applied a part of the log, and applies the rest. */
  async #restoreAndContinue(
    restored: AnyFsm,
    log: CommandLog,
    whileApplying = false,
    afterEach?: () => void,
  ): Promise<void> {
    const entries = this.#entries(log);
    const cut = Math.floor(log[0]!.chance * (entries.length + 1));
    using machine = this.#create();
    machine.applyBatch(entries.slice(0, cut));
    const snapshot = machine.snapshot();
    const index = machine.appliedIndex;
    const hash = machine.stateHash();
    const later = whileApplying ? entries.slice(cut) : [];
    for (const entry of later.splice(0, Math.ceil(later.length / 2))) machine.apply(entry);
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of snapshot.persist()) {
        yield chunk;
        for (const entry of later.splice(0, 1)) machine.apply(entry);
      }
    };
    await restored.restore(chunks());
    snapshot.release();
    assertEqual('the index of the snapshot', snapshot.index, index);
    assertEqual('appliedIndex after the restore', restored.appliedIndex, index);
    assertEqual('the restored state', restored.stateHash(), hash);
    assertEqual('the restored lineage', restored.store.lineage, machine.store.lineage);
    const { answers, hashes } = this.#replay(entries);
    const rest = entries.slice(cut);
    assertSameResults(rest, applyAll(restored, rest, afterEach), {
      answers: answers.slice(cut),
      hashes: hashes.slice(cut),
    });
  }

  /** Proposes each command twice. Holds for a machine without `sessionTables()`, whose `encode` takes no id. */
  runsIdsOnce(log: CommandLog): void {
    using machine = this.#create();
    if (!machine.store.read((view) => COMMAND_IDS in view)) return;
    const apply = (data: Uint8Array) => machine.apply({ index: machine.appliedIndex + 1, term: 1, data });
    for (const [i, { name, input, data }] of log.entries()) {
      const propose = () => apply(data ?? machine.encode(name, input as never, { at: 0, id: `command-${i}` }));
      if (propose().status !== 'accepted' || data !== undefined) continue;
      const again = propose();
      assertEqual(`\`repeated\` in the second answer to ${name}`, 'repeated' in again, true);
    }
  }

  async refusesForeignSnapshots(log: CommandLog): Promise<void> {
    using machine = this.#create();
    using other = this.#create();
    machine.applyBatch(this.#entries(log));
    const { lineage } = machine.store;
    const foreign = [{ problem: 'rows in an unknown table', lineage, hasRow: true }];
    // New machines have the same lineage only if the program passes it.
    if (other.store.lineage === lineage)
      foreign.push({ problem: 'another lineage', lineage: `not ${lineage}`, hasRow: false });
    const before = machine.stateHash();
    for (const one of foreign) {
      await machine.restore(await foreignSnapshot(one)).catch(() => undefined);
      assertEqual(`the state after a snapshot with ${one.problem}`, machine.stateHash(), before);
    }
  }

  /** Loads a backup into two machines, of which one has its state already, and applies the log again from index 1. */
  async startsFromBackup(log: CommandLog): Promise<void> {
    using old = this.#create();
    using empty = this.#create();
    using restarted = this.#create();
    old.applyBatch(this.#entries(log));
    const backup = await bytesOf(old);
    const lineage = `after ${old.store.lineage}`;
    for (const machine of [old, empty]) {
      await machine.restoreBackup(backup, { lineage });
      assertEqual('the lineage and index after a backup', [machine.store.lineage, machine.appliedIndex], [lineage, 0]);
    }
    const setup = Array.from(old.setupEntries({ at: 0 }));
    const commands = this.#entries(log.filter(({ data }) => data === undefined)).map(({ data }) => data);
    const entries = [...setup, ...commands].map((data, i) => ({ index: i + 1, term: 1, data }));
    assertSameResults(entries, applyAll(empty, entries), applyAll(old, entries));
    await restarted.restore(await bytesOf(old));
    assertEqual('the state after a restart', restarted.stateHash(), old.stateHash());
  }

  comparesDefinitions(): void {
    using leader = this.#create();
    if (![...leader.setupEntries()].some((data) => decodeCommand(data)?.name === DEFINITIONS))
      throw new Error('setupEntries() has no entry that records the definitions');
    const data = leader.encode(DEFINITIONS, { digests: { 'projection.of another machine': 1 } } as never);
    const entry = { index: 1, term: 1, data };
    using single = this.#create();
    using batched = this.#create();
    assertEqual('the outcome of other definitions', outcomeOf(single, entry), 'EntryInvalid');
    const inBatch = outcomeOf(batched, entry, () => batched.applyBatch([entry]));
    assertEqual('the outcome of other definitions in a batch', inBatch, 'EntryInvalid');
  }

  handlesInvalidBytes(log: CommandLog): void {
    const entries = this.#entries(log);
    const corrupted = entries.map(({ index, term, data }, i) => ({ index, term, data: corrupt(data, log[i]!) }));
    const outcomes = (): readonly unknown[] => {
      using machine = this.#create();
      return corrupted.map((entry) => outcomeOf(machine, entry));
    };
    assertEqual('the outcome of invalid bytes', outcomes(), outcomes());
  }

  async agreesWithOtherProcess(log: CommandLog, where: OtherProcess): Promise<void> {
    const entries = this.#entries(log);
    // Loaded only here: it uses `import.meta`, a syntax error where Jest converts modules to CommonJS.
    const { replayInOtherProcess } = await import('./other-process.js');
    const results = await replayInOtherProcess(entries, where);
    const { answers, hashes } = this.#replay(entries);
    // The answers of the other process were serialized as JSON.
    assertSameResults(entries, results, { answers: JSON.parse(JSON.stringify(answers)) as unknown[], hashes });
  }

  #entries(log: CommandLog): readonly Entry[] {
    using machine = this.#create();
    let index = 0;
    let at = 0;
    return log.map(({ name, input, gap, later, data }) => {
      index += this.#gaps ? 1 + gap : 1;
      at += later;
      return { index, term: 1 + Math.floor(index / 10), data: data ?? machine.encode(name, input as never, { at }) };
    });
  }

  #replay(entries: readonly Entry[]): Results {
    using machine = this.#create();
    return applyAll(machine, entries);
  }
}

function applyAll(machine: AnyFsm, entries: readonly Entry[], afterEach?: () => void): Results {
  const answers: unknown[] = [];
  const hashes: string[] = [];
  for (const entry of entries) {
    answers.push(machine.apply(entry));
    assertEqual('appliedIndex after an entry', machine.appliedIndex, entry.index);
    hashes.push(machine.stateHash());
    afterEach?.();
  }
  return { answers, hashes };
}

/** @throws an `Error` that names the first entry with a different answer or state */
function assertSameResults(entries: readonly Entry[], actual: Results, expected: Results): void {
  for (const [i, { index }] of entries.entries()) {
    assertEqual(`the answer to entry ${index}`, actual.answers[i], expected.answers[i]);
    const a = actual.hashes[i];
    const b = expected.hashes[i];
    if (a !== undefined && b !== undefined) assertEqual(`the state after entry ${index}`, a, b);
  }
}

function assertEqual(name: string, actual: unknown, expected: unknown): void {
  const path = findDifference(actual, expected);
  if (path === undefined) return;
  const message = `${name} differs at ${path}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`;
  throw Object.assign(new Error(message), { actual, expected });
}

/** The outcome of an entry. `EntryInvalid`, which halts the machine, is a valid one; other errors are thrown. */
function outcomeOf(machine: AnyFsm, entry: Entry, apply = (): unknown => machine.apply(entry)): unknown {
  const before = [machine.appliedIndex, machine.stateHash()];
  try {
    return [apply(), machine.stateHash()];
  } catch (error) {
    if (!(error instanceof MemoirError && error.code === 'EntryInvalid')) throw error;
    assertEqual('the state after a refused entry', [machine.appliedIndex, machine.stateHash()], before);
    return error.code;
  }
}

/** Truncates the bytes of a command, changes one or all of them, or returns them unchanged. */
function corrupt(data: Uint8Array, { chance, gap }: Command): Uint8Array {
  const at = Math.floor(chance * data.length);
  if (gap === 0) return data.slice(0, at);
  if (gap === 1) return data.map((byte, i) => (i === at ? byte ^ (1 + (at % 255)) : byte));
  return chance < 0.5 ? data : Uint8Array.from(data, (byte, i) => (byte * 31 + i * at) & 255);
}

function withReversedFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withReversedFields);
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
  const fields = Object.entries(value).toReversed();
  return Object.fromEntries(fields.map(([name, item]) => [name, withReversedFields(item)]));
}

function groups(log: CommandLog, entries: readonly Entry[]): Entry[][] {
  const found: Entry[][] = [];
  for (const [i, entry] of entries.entries()) {
    if (i === 0 || log[i]!.chance < 0.3) found.push([]);
    found.at(-1)!.push(entry);
  }
  return found;
}
