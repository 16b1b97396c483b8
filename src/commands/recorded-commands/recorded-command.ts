import { cloneData } from '../../codecs/values/plain-data.js';
import { COMMAND_IDS, OUTCOMES } from '../../codecs/schema/table-roles.js';
import type { Meta } from '../../log/batch.js';
import type { User } from '../sessions/caller.js';
import type { Refusal } from '../sessions/outcomes.js';
import { inOrder } from './property-order.js';
import { checksumOf, storedRecordOf, type CommandRun, type IncompleteReason } from './stored-record.js';

/** What the caller of a recorded command was told. */
export type RecordedOutcome =
  | { readonly status: 'accepted'; readonly value: unknown }
  | ({ readonly status: 'rejected' } & Refusal);

/** A command that a server or a node with the option `record` has accepted or rejected. */
export interface RecordedCommand {
  readonly name: string;
  /** The version of `input`. It is the server's, also if the client sent an older one. */
  readonly version: number;
  /** The handler's input, after the schema and the upcasts; undefined if none of it was recorded. */
  readonly input: unknown;
  /** The `id` that the handler got. */
  readonly id: string;
  /** The id of the user, and a property for each chosen field. For `node.run`, the id is `memoir.node`. */
  readonly user: User & Readonly<Record<string, unknown>>;
  /** The transaction in which the handler ran, with its time. For a rejected command, it differs from the batch's. */
  readonly run: CommandRun;
  readonly outcome: RecordedOutcome;
  /** Why the command cannot run again from this record; undefined if it can. */
  readonly incomplete: IncompleteReason | undefined;
}

/** A batch of any store. */
interface RecordedBatch extends CommandRun {
  readonly meta: Meta;
  readonly changes: readonly { readonly table: string; readonly after: unknown }[];
}

/**
 * Returns a copy of the command that is recorded in a batch, or undefined if it has none.
 *
 * @param batch with all its changes, because the outcome is among them
 *
 * @example
 * ```ts
 * import { recordedCommand, type Batch, type Tables } from 'memoir';
 *
 * export function describe(batch: Batch<Tables>) {
 *   const command = recordedCommand(batch);
 *   return command && `${command.name} of ${command.user.id} was ${command.outcome.status}`;
 * }
 * ```
 */
export function recordedCommand(batch: RecordedBatch): RecordedCommand | undefined {
  const record = storedRecordOf(batch.meta);
  if (record === undefined) return undefined;
  const { name, version, id, user, unset = [], order, checksum, run = batch } = record;
  const isIntact = checksum === checksumOf(name, id, user, record.input);
  const input = cloneData(record.input);
  return {
    name,
    version,
    input: isIntact && order !== undefined ? inOrder(input, order.values()) : input,
    id,
    user: { ...Object.fromEntries(unset.map((field) => [field, undefined])), ...cloneData(user) },
    run: { offset: run.offset, at: run.at, id: run.id },
    outcome: outcomeOf(batch),
    incomplete: isIntact ? undefined : (record.incomplete ?? 'erased'),
  };
}

/** Reads a command's outcome. Its row is missing if a queued command returned nothing, or its key was erased. */
export function outcomeOf({ meta, changes }: RecordedBatch): RecordedOutcome {
  const stored = changes.find(
    ({ table, after }) => after !== undefined && (table === OUTCOMES || table === COMMAND_IDS),
  );
  const { value, refusal } = (stored?.after ?? {}) as { readonly value?: unknown; readonly refusal?: Refusal };
  if ((meta['outcome'] ?? 'accepted') === 'accepted') return { status: 'accepted', value: cloneData(value) };
  return { status: 'rejected', code: meta['code'] as string, ...cloneData(refusal) };
}
