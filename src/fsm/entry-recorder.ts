// Records the commands of a release with the option `record`.
//
// - A record depends only on its entry and the release, so all nodes store the same one.
// - A record never changes the outcome of its entry: one that cannot be stored loses its input.

import type { AnyCommand } from '../features/commands/command-types.js';
import { NODE_USER } from '../features/commands/own-calls.js';
import { recordedPaths, warnOfSecrets, type RecordedPaths } from '../features/commands/recorded-secrets.js';
import { idOfCall } from '../features/commands/run-once.js';
import { copyPlain, RECORDING, type Meta, type Warn } from '../core/facade.js';
import { smallerRecording, type CommandRecorder, type HostedState, type StoredRecording } from '../store/facade.js';
import type { DecodedCommand } from './command-coder.js';

export class EntryRecorder {
  readonly #recorders: ReadonlyMap<string, CommandRecorder>;
  readonly #recordedPaths: ReadonlyMap<string, RecordedPaths>;
  readonly #warn: Warn;

  /** @param option the unchecked option `record` @throws `DefinitionInvalid` */
  constructor(commands: Readonly<Record<string, AnyCommand>>, option: unknown, hosted: HostedState) {
    const named = Object.entries(commands);
    const described = named.map(([name, { codec, options }]) => {
      return { ...options, name, version: options.version ?? 1, codec, isBuiltIn: false };
    });
    this.#recorders = hosted.createRecorders(described, option);
    this.#recordedPaths = new Map(named.map(([name, command]) => [name, recordedPaths(name, command)]));
    this.#warn = hosted.warn;
  }

  /** Creates a command record, except for built-in commands. Call it before the handler can mutate the input. */
  record({ name, value, decodedCall: call }: DecodedCommand, batchId: string): StoredRecording | undefined {
    const id = call === undefined ? batchId : idOfCall(call);
    const record = this.#recorders.get(name)?.record(id, call?.user ?? NODE_USER, value);
    if (record === undefined) return undefined;
    warnOfSecrets({ name, recorded: this.#recordedPaths.get(name)! }, record.input, this.#warn);
    return call === undefined ? { ...record, direct: true } : record;
  }
}

/** Adds a record to `meta`, and shrinks it until `meta` is valid: there, the input is nested two levels deeper. */
export function withRecord(meta: Meta, record: StoredRecording | undefined): Meta {
  if (record === undefined) return meta;
  try {
    return copyPlain({ ...meta, [RECORDING]: record }, 'MetaInvalid') as Meta;
  } catch {
    return withRecord(meta, smallerRecording(record));
  }
}
