import type { AnyCommand, CommandRecordingOptions } from '../../../commands/command-types.js';
import { infoOfCall, keepingHidden } from '../../../commands/run-once.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { deletePath } from '../../../commands/recorded-commands/omitted-fields.js';
import { outcomeOf } from '../../../commands/recorded-commands/recorded-command.js';
import { callCoder } from '../../../fsm/call-encoding.js';
import { decodeCommand, type EncodedCommand } from '../../../fsm/command-encoding.js';
import { CommandInputCoder } from '../../../commands/command-input.js';
import { metaOf } from '../../../fsm/entry-applier.js';
import type { Entry } from '../../../fsm/types.js';
import type { AnyBatch } from '../../../log/batch.js';
import { MemoirError } from '../../../platform/errors.js';
import { CannotRerun, type CommandSource, type FoundCommand, type Rerun } from './command-source.js';
import { commandOfEntry } from './entry-batches.js';
import { CURRENT_RULES } from '../../../core/outcome-rules.js';

/** Takes commands from the entries of a state machine. Each batch names the index and the term of its entry. */
export class EntrySource implements CommandSource {
  readonly #commands: ReadonlyMap<string, AnyCommand>;
  readonly #inputs: ReadonlyMap<string, CommandInputCoder>;
  readonly #entries: Iterator<Entry, undefined> | AsyncIterator<Entry, undefined>;
  readonly #calls = callCoder();

  /** @throws `DefinitionInvalid` */
  constructor(
    commands: ReadonlyMap<string, AnyCommand>,
    entries: Iterable<Entry> | AsyncIterable<Entry>,
    codec: ByteCodec,
  ) {
    const encoding = { codec, rules: CURRENT_RULES };
    this.#commands = commands;
    this.#inputs = new Map(Array.from(commands, ([name, one]) => [name, new CommandInputCoder(name, one, encoding)]));
    this.#entries = Symbol.asyncIterator in entries ? entries[Symbol.asyncIterator]() : entries[Symbol.iterator]();
  }

  async commandOf(batch: AnyBatch): Promise<FoundCommand> {
    const meta = metaOf(batch)!;
    const { index, term } = meta;
    const name = commandOfEntry(meta, this.#commands);
    if (name === undefined) return undefined;
    let entry: Entry | undefined;
    do entry = (await this.#entries.next()).value;
    while (entry !== undefined && entry.index < index);
    const encoded = entry?.index === index && entry.term === term ? decodeCommand(entry.data) : undefined;
    if (encoded?.name === name) return this.#rerunOf(batch, encoded);
    const problem = `entries lacks the command ${name} with index ${index} and term ${term}, of batch ${batch.offset}`;
    const advice = 'pass all entries after the moment of the fork, in order';
    throw new MemoirError('OptionInvalid', `${problem}: ${advice}`, { path: 'entries', offset: batch.offset });
  }

  async close(): Promise<void> {
    await this.#entries.return?.();
  }

  #rerunOf(batch: AnyBatch, encoded: EncodedCommand): FoundCommand {
    const { name, version } = encoded;
    const { index, term } = metaOf(batch)!;
    const inputs = this.#inputs.get(name);
    if (inputs === undefined) return { name, reason: 'removed' };
    if (version > inputs.version) return { name, reason: 'version' };
    const call = encoded.call && this.#calls.decode(encoded.call);
    if (call?.refusal !== undefined) return { name, reason: 'unread' };

    const decode = (): unknown => {
      try {
        return inputs.decode(version, encoded.input);
      } catch {
        throw new CannotRerun({ name, reason: 'version' });
      }
    };
    const execute: Rerun['execute'] = (tx) => {
      const info = call === undefined ? { index, term, at: tx.at } : infoOfCall(call, tx.at, index, term);
      return keepingHidden(tx, call?.hidden, () => this.#commands.get(name)!.handler(tx, decode() as never, info));
    };
    const describe = () => ({ name, input: withoutOmitted(this.#commands.get(name)!, decode()), user: call?.user });
    return { name, run: batch, outcome: outcomeOf(batch), hasAnswer: call !== undefined, execute, describe };
  }
}

/** Removes the `omit` fields from an input, because entries contain them and reports may be printed. */
function withoutOmitted({ options }: AnyCommand, input: unknown): unknown {
  const { omit = [] } = options as CommandRecordingOptions<unknown>;
  if (omit === true) return undefined;
  for (const path of omit) deletePath(input, path.split('.'));
  return input;
}
