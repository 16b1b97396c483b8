import type { CommandRecorder, RecorderCommand } from './recorded-commands/command-recorder.js';
import type { StoredRecording } from './recorded-commands/stored-record.js';
import type { AnyCommand } from './command-types.js';
import { idOfCall, type Call, type PlainCall } from './run-once.js';

interface RecorderHost {
  createRecorders(commands: readonly RecorderCommand[], option: unknown): ReadonlyMap<string, CommandRecorder>;
}

/** Implements the option `record` of a store or a release. A record depends only on its call, so nodes agree on it. */
export class CallRecorder {
  readonly #recorders: ReadonlyMap<string, CommandRecorder>;

  /** @param option the unchecked option `record` @throws `DefinitionInvalid` */
  constructor(commands: Readonly<Record<string, AnyCommand>>, option: unknown, host: RecorderHost) {
    const described = Object.entries(commands).map(([name, { codec, schema, options }]) => {
      return { ...options, name, version: options.version ?? 1, codec, schema, isBuiltIn: false };
    });
    this.#recorders = host.createRecorders(described, option);
  }

  /** Creates a command record, except for built-in commands. Call it before the handler can mutate the input. */
  record(name: string, call: Call | PlainCall, input: unknown): StoredRecording | undefined {
    const record = this.#recorders.get(name)?.record(idOfCall(call), call.user, input);
    if (record === undefined) return undefined;
    return 'isPlain' in call ? { ...record, direct: true } : record;
  }
}
