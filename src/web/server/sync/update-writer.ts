import type { Steps } from '../../../core/facade.js';
import { each } from '../../../query/facade.js';
import type { Problem } from '../../protocol/problem.js';
import type { SyncError, SyncStart } from '../../protocol/sync.js';
import { NDJSON } from '../reads/stream-formats.js';
import type { Output } from '../resources/output.js';
import type { Scheduler } from '../resources/scheduler.js';
import { textBytesOf, type Version } from './live-query.js';
import { checksumOf, rowChanges, writeRowChanges } from './row-changes.js';
import type { RowsVersion } from './row-set.js';
import type { StampedPosition } from './timeline.js';
import type { Tokens } from './tokens.js';

/** The bytes reserved for the position, the token and `start` of a first message. */
const HEAD_BYTES = 4096;

/** What the clients of a channel have: a version for each of their subscriptions. */
export interface ClientState {
  readonly position: StampedPosition;
  readonly versions: readonly Version[];
}

/** Writes the messages for one list of subscriptions. Each lacks only `applied`, `revokedAt` and the closing brace. */
export class UpdateWriter {
  readonly #scheduler: Scheduler;
  readonly #tokens: Tokens;

  /** @param digest identifies the subscriptions in tokens */
  constructor(
    readonly digest: string,
    scheduler: Scheduler,
    tokens: Tokens,
  ) {
    this.#scheduler = scheduler;
    this.#tokens = tokens;
  }

  /** @param held the versions that the client has, possibly of other subscriptions; undefined if unknown */
  *writeFirst(output: Output, held: readonly Version[] | undefined, to: ClientState, start: SyncStart): Steps<void> {
    const changes = yield* rowChanges(this.#scheduler, rowsOf(held ?? []), rowsOf(to.versions));
    output.write(errorsOf(to.versions, []));
    output.write(`${this.head(held === undefined ? 'state' : 'delta', to)},"start":${JSON.stringify(start)}`);
    yield* writeRowChanges(this.#scheduler, output, changes);
    writeResults(output, to.versions, held ?? []);
  }

  /** Always writes a message. Returns false if it contains no changes. */
  *writeDelta(output: Output, { versions: held }: ClientState, to: ClientState): Steps<boolean> {
    const changes = yield* rowChanges(this.#scheduler, rowsOf(held), rowsOf(to.versions));
    const errors = errorsOf(to.versions, held);
    output.write(errors + this.head('delta', to));
    yield* writeRowChanges(this.#scheduler, output, changes);
    const hasResults = writeResults(output, to.versions, held);
    return hasResults || errors !== '' || changes.put.size + changes.deleted.size > 0;
  }

  /** The start of a message, with a position and its token. */
  head(type: 'state' | 'delta' | 'heartbeat', state: ClientState): string {
    const { versions } = state;
    const { lineage, offset, lastErasure } = state.position;
    const position = { lineage, offset };
    const failed = versions.flatMap(({ problem }, i) => (problem === undefined ? [] : i));
    const token = this.#tokens.tokenOf(this.digest, { ...position, checksum: checksumOf(rowsOf(versions)), failed });
    return JSON.stringify({ type, position, token, ...(lastErasure > 0 && { lastErasure }) }).slice(0, -1);
  }
}

/** Estimates the size of the first delta. Each row counts with its comma, and a deleted one with all its fields. */
export function* firstDeltaBytes(
  scheduler: Scheduler,
  held: readonly RowsVersion[],
  versions: readonly Version[],
): Steps<number> {
  const { put, deleted } = yield* rowChanges(scheduler, held, rowsOf(versions));
  let bytes = HEAD_BYTES;
  for (const rows of [...put.values(), ...deleted.values()])
    yield* each(scheduler, rows, ({ row, encoder }) => (bytes += encoder.measure(row).bytes + 1));
  for (const version of versions) if (version.rows === undefined) bytes += textBytesOf(version);
  return bytes;
}

function rowsOf(versions: readonly Version[]): RowsVersion[] {
  return versions.flatMap(({ rows }) => rows ?? []);
}

/** A line for each failure that the client does not know. */
function errorsOf(versions: readonly Version[], held: readonly Version[]): string {
  const lineOf = (problem: Problem, subscription: number): string =>
    NDJSON.write({ type: 'error', subscription, problem } as SyncError);
  return versions.map((one, i) => (one.problem && one !== held[i] ? lineOf(one.problem, i) : '')).join('');
}

/** Writes the member `results`, unless the client has all of them. Returns true if it has written it. */
function writeResults(output: Output, versions: readonly Version[], held: readonly Version[]): boolean {
  let start = ',"results":{';
  for (const [i, version] of versions.entries()) {
    if (version.result === undefined || held.includes(version)) continue;
    output.write(`${start}"${i}":`);
    output.append(version.result);
    start = ',';
  }
  if (start === ',') output.write('}');
  return start === ',';
}
