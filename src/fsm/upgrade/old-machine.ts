// A machine that applies entries as a node of memoir 0.13 or earlier has, under the definitions and the rules that its
// cluster has recorded.

import {
  detached,
  MemoirError,
  type ByteCodec,
  type EventSchemas,
  type LogEntry,
  type LogPlan,
  type Tables,
} from '../../core/facade.js';
import { CallRecorder } from '../../commands/call-recorder.js';
import type { EntryInfo } from '../../commands/command-types.js';
import {
  createStore,
  appendInternal,
  createRecorders,
  differences,
  digestsOf,
  hasOldRules,
  OldNodeWrites,
  oldRules,
  RECORD_DIGEST,
  settingsWith,
  snapshotOfLog,
  SUBSCRIPTIONS_TABLE,
  switchedRules,
  TIMER_STATEMENTS,
  withOldRules,
  type ActiveRelease,
  type BatchSequences,
  type Digests,
  type FullParts,
  type HasTimerStatements,
  type InternalWrites,
  type PreviousOptions,
  type ReadableLog,
  type StoreOptions,
} from '../../store/facade.js';
import type { DecodedCommand } from '../command-coder.js';
import type { EntryApplier, NodeEntries } from '../entry-applier.js';
import { idOf, optionsOf, sortedMeta } from '../entry-batch.js';
import type { AnyFsmOptions } from '../fsm-options.js';
import { planMachine } from '../plan-machine.js';
import { ReplicatedFsm } from '../replicated-fsm.js';
import type { Answer, Entry } from '../types.js';
import type { NodeSettings } from '../node/node-settings.js';
import { environmentVariable } from './first-leader.js';
import { listedIn, positionsTable } from './old-positions.js';

import * as t from 'io-ts';

const OUTBOX = 'memoir.outbox';
const WRITE_SET = 'memoir.prepared';
const RETRY_TIMER = 'memoir.retry-timer';

const Outcome = t.strict({ key: t.string, parked: t.union([t.strict({ attempts: t.Int, error: t.string }), t.null]) });

const OutboxInput = t.strict({
  effect: t.string,
  change: t.union([
    t.strict({ kind: t.literal('outcomes'), outcomes: t.readonlyArray(Outcome) }),
    t.strict({ kind: t.literal('retry'), key: t.string }),
    t.strict({ kind: t.literal('skip'), key: t.string }),
    t.strict({ kind: t.literal('resume'), lineage: t.string, from: t.number }),
  ]),
});

/** The environment variable for the options of memoir 0.12 and earlier that decide outcomes, but that no entry has. */
const PREVIOUS_OPTIONS = 'MEMOIR_PREVIOUS_OPTIONS';

/** The options that a machine of a node has fixed, or that only a store has. */
const IGNORED = ['upgrades', 'clock', 'expiry', 'timers', 'clockJumpMax', 'checkPurity', 'stateHash'];

/** A release as its cluster has recorded it. The number is 0 before the first activation. */
export type RecordedRelease = Pick<ActiveRelease, 'number' | 'digests'>;

export class OldMachine implements NodeEntries, Disposable {
  readonly parts: FullParts;
  readonly #options: StoreOptions<Tables, EventSchemas>;
  readonly #fsm: ReplicatedFsm;
  readonly #applier: EntryApplier;
  readonly #writes: OldNodeWrites;
  readonly #setTime: (at: number) => void;

  /** Creates an empty machine. @throws `SchemaIncompatible` unless the program has the definitions of the release */
  constructor({ definitions, release: label }: NodeSettings, recorded: RecordedRelease, lineage: string) {
    const { number, digests } = recorded;
    const options = machineOptions(definitions, digests, lineage);
    const unrecorded = { ...options.previous, mode: 'production' } as const;
    const rules = hasOldRules(digests) ? oldRules(digests, unrecorded) : switchedRules(1, unrecorded);
    const { storeOptions, complete, setTime } = planMachine(options, {
      release: number > 0 ? { number, rules } : undefined,
    });
    const store = createStore(storeOptions);
    this.#options = storeOptions;
    this.#setTime = setTime;
    this.#writes = new OldNodeWrites(store);
    this.parts = this.#writes.parts;
    const retry = (tx: object, key: string): void => (tx as HasTimerStatements)[TIMER_STATEMENTS].retry(key);
    const commands = {
      [OUTBOX]: { codec: OutboxInput, handler: () => undefined, options: {} },
      [WRITE_SET]: { codec: t.null, handler: () => undefined, options: {} },
      [RETRY_TIMER]: { codec: t.string, handler: retry, options: {} },
    };
    const recorder = number > 0 && RECORD_DIGEST in digests ? recorderOf(options, this.parts) : undefined;
    const parts = complete(store, { node: this, commands, recorder, undecoded: WRITE_SET });
    this.#applier = parts.applier;
    this.#fsm = new ReplicatedFsm(parts);
    if (number > 0) checkRelease(recorded, label, digestsOf(definitions, this.parts.settings));
  }

  /** Reads the newest state of a folder under the definitions of this machine. */
  snapshotOf(plan: LogPlan, log: ReadableLog): Promise<Uint8Array> {
    return snapshotOfLog(settingsWith(plan, { ...this.#options, codec: plan.codec, retain: 'all' }), log);
  }

  /** Converts a state to the definitions of this machine. */
  load(bytes: Uint8Array, codec: ByteCodec, lineage: string): Promise<void> {
    return this.#fsm.restoreAs(bytes, { lineage, codec });
  }

  toBytes(): Promise<Uint8Array> {
    return this.#fsm.store.snapshot().toBytes();
  }

  /** Applies a command, or only rejects it, and returns its batch. */
  run(entry: Entry, isRejected: boolean): LogEntry {
    detached(() => this.#applier.apply(entry, isRejected));
    return this.#writes.encodeNewest();
  }

  /** Appends and returns the batch of a control message. Without `writes`, it deletes the rows that have expired. */
  record({ index, term }: Entry, kind: string, at: number, writes?: InternalWrites): LogEntry {
    const meta = { command: `memoir.${kind}`, index, outcome: 'accepted', term } as const;
    const time = Math.max(this.parts.metadata.newest?.at ?? 0, at);
    this.#setTime(time);
    if (writes === undefined) this.#applier.append(meta, time);
    else appendInternal(this.parts, writes, meta, idOf(index));
    return this.#writes.encodeNewest();
  }

  builtSequences(): BatchSequences {
    return this.#writes.builtSequences();
  }

  get isRebuilding(): boolean {
    return this.#writes.isRebuilding;
  }

  guard<A>(handler: () => A): A {
    return this.#writes.guard(handler);
  }

  apply(applier: EntryApplier, command: DecodedCommand, info: EntryInfo): Answer<unknown> | undefined {
    const { name } = command;
    const { index, term, at } = info;
    const entry = { command: name, index, term };
    const accepted = (offset: number) => ({ status: 'accepted', index, offset, value: undefined }) as const;
    const skipped = () => accepted(applier.append({ ...entry, outcome: 'skipped' }, at).offset);
    this.#setTime(at);
    if (name === OUTBOX && this.parts.outbox !== undefined) {
      const { effect, change } = command.value as t.TypeOf<typeof OutboxInput>;
      const meta = sortedMeta({ ...entry, effect, outcome: 'accepted' });
      return accepted(this.#writes.changeOutbox(effect, change, idOf(index), meta));
    }
    if (name !== WRITE_SET) return undefined;
    const writeSet = this.#writes.decode(command.input);
    if (writeSet === undefined) return skipped();
    const meta = sortedMeta({ ...writeSet.batch.meta, ...entry, outcome: 'accepted' });
    if (writeSet.rebuilds !== undefined) return accepted(this.#writes.swap(writeSet, idOf(index), meta));
    const done = applier.transact(command, info, optionsOf(index, meta), (tx) => this.#writes.repeat(tx, writeSet));
    return 'error' in done ? skipped() : accepted(done.offset);
  }

  [Symbol.dispose](): void {
    this.#fsm.close();
  }
}

/** It runs in production mode, so that a handler which has halted the cluster with a timestamp gets its outcome. */
function machineOptions(definitions: AnyFsmOptions, digests: Digests, lineage: string): AnyFsmOptions {
  const given = Object.entries(definitions).filter(([name, value]) => value !== undefined && !IGNORED.includes(name));
  const { tables, onError = () => undefined } = definitions;
  return {
    ...(Object.fromEntries(given) as AnyFsmOptions),
    tables: listedIn(digests).length > 0 ? { ...tables, [SUBSCRIPTIONS_TABLE]: positionsTable() } : tables,
    ...(hasOldRules(digests) && { projectionPast: 'option.projectionPast' in digests ? 'recomputed' : 'recorded' }),
    ...(definitions.rebuild !== 'online' && { rebuild: undefined as never }),
    previous: unrecordedOptions(definitions),
    lineage,
    onError,
    mode: 'production',
    keep: { batches: 1 },
  };
}

function unrecordedOptions({ mode }: AnyFsmOptions): PreviousOptions {
  const text = environmentVariable(PREVIOUS_OPTIONS) ?? '{}';
  try {
    return { ...(JSON.parse(text) as PreviousOptions), ...(mode !== 'production' && { freezeRows: true }) };
  } catch (cause) {
    const message = `${PREVIOUS_OPTIONS} must be JSON such as {"freezeRows":true}, got ${text}`;
    throw new MemoirError('OptionInvalid', message, { cause });
  }
}

function recorderOf({ commands, record = true }: AnyFsmOptions, { settings }: FullParts): CallRecorder {
  const host = { definitionOf: (table: string) => settings.definitions.get(table), onError: settings.onError };
  return new CallRecorder(commands, record, {
    createRecorders: (described, option) => createRecorders(described, option, host),
  });
}

/** Compares the definitions that decide an outcome. The options that say what is recorded beside it do not. */
function checkRelease({ number, digests }: RecordedRelease, label: number, own: Digests): void {
  const isCompared = ([name]: readonly [string, number]): boolean =>
    !/^(?:subscription\.|recording\.|option\.record$|table\.memoir\.subscriptions$)/.test(name);
  const compared = (all: Digests): Digests => Object.fromEntries(Object.entries(all).filter(isCompared));
  const ofProgram = hasOldRules(digests) ? withOldRules(own, digests) : own;
  const reasons =
    label === number ? differences(compared(digests), compared(ofProgram)) : [`its \`release\` is ${label}`];
  if (reasons.length === 0) return;
  const message =
    `the replicated log has entries of release ${number} that are yet to be applied, and this program differs: ` +
    `${reasons.join(', ')}. Start all members once with \`release: ${number}\` and its definitions`;
  throw new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', reasons });
}
