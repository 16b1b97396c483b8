import { each, LiveResult, Run, type ListEdit, type Selection } from '../../../query/facade.js';
import { equalPlain, type Steps } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import { isServedAsRows } from '../../protocol/served-form.js';
import { countReads } from '../access/restrict.js';
import type { UserQuery } from '../access/user-query.js';
import { ResultWriter } from '../reads/result-writer.js';
import type { Charge } from '../resources/memory-account.js';
import { Output } from '../resources/output.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { ServerParts } from '../route.js';
import type { Inbox } from './inbox.js';
import type { RowEncoder } from './row-encoder.js';
import { rowSelection } from './row-selection.js';
import { checkTextBytes, RowSet, type RowsVersion } from './row-set.js';
import type { State } from './timeline.js';

/** The memory of a compiled read of a table, and what each character of the query adds to it, in bytes. */
const READ_BYTES = 8000;
const CHARACTER_BYTES = 30;

/** Up to this many changes are always applied. Beyond it, reading the result again may cost less. */
const FEW_CHANGES = 256;

/** An immutable snapshot of what a subscription sends to clients. Exactly one member is set. */
export interface Version {
  readonly rows?: RowsVersion;
  /** The JSON of the result. */
  readonly result?: readonly Uint8Array[];
  readonly problem?: Problem;
}

export interface LiveQueryParts extends ServerParts {
  readonly encoder: RowEncoder;
}

/** The result of a user's query, as the engine maintains it and as clients get it. Discard it if a call throws. */
export class LiveQuery {
  readonly #parts: LiveQueryParts;
  readonly #query: UserQuery;
  readonly #charge: Charge;
  readonly #inbox: Inbox;
  readonly #compiledBytes: number;
  readonly #result: LiveResult;
  /** Undefined if clients get the query's result instead of its rows. */
  readonly #rows: RowSet | undefined;
  #version: Version = {};
  /** The values of the result that the version was made of. */
  #values: readonly unknown[] | undefined;
  /** The cost of the initial read, in steps of the query meter. */
  #readCost = 0;

  constructor(query: UserQuery, parts: LiveQueryParts, charge: Charge, inbox: Inbox) {
    const asRows = isServedAsRows(query.selection);
    const selection: Selection = asRows ? rowSelection(query.selection, query.rights.policy) : query.selection;
    this.#parts = parts;
    this.#query = query;
    this.#charge = charge;
    this.#inbox = inbox;
    this.#result = new LiveResult(undefined, query.guarded({ selection }), 0);
    this.#compiledBytes =
      countReads(this.#result.selection) * (READ_BYTES + CHARACTER_BYTES * query.length) +
      CHARACTER_BYTES * query.key.length;
    this.#rows = asRows ? new RowSet(selection, query, parts, charge) : undefined;
  }

  /** Undefined before the first read, and if clients get the query's result instead of its rows. */
  get rowSet(): RowSet | undefined {
    return this.#version.rows && this.#rows;
  }

  *read({ view, position }: State): Steps<Version> {
    const meter = new QueryMeter(this.#parts, this.#charge);
    this.#charge.add(this.#compiledBytes);
    this.#parts.reader.states.countRun();
    yield* this.#result.start({ router: this.#inbox, schedule }, new Run(view, meter), position.offset);
    this.#readCost = meter.steps;
    return yield* this.#encode();
  }

  /**
   * Applies the changes between two states. Returns undefined if that costs more than a new read.
   *
   * @param isRouted true if the states are one step apart, and the router has sent that step to the inbox
   */
  *update(from: State, to: State, isRouted: boolean): Steps<Version | undefined> {
    if (!isRouted || !this.#inbox.deliverRouted()) {
      if (this.#inbox.countAll(from, to) > Math.max(FEW_CHANGES, this.#readCost)) return undefined;
      yield* this.#inbox.deliverAll(this.#parts.scheduler, from, to);
    }
    const meter = new QueryMeter(this.#parts, this.#charge);
    this.#parts.reader.states.countRun();
    const edit = yield* this.#result.update(
      { before: new Run(from.view, meter), after: new Run(to.view, meter) },
      to.position.offset,
    );
    return yield* this.#encode(edit);
  }

  stop(): void {
    this.#result.stop();
  }

  *#encode(edit?: ListEdit): Steps<Version> {
    const { values } = this.#result;
    if (values !== this.#values) {
      this.#values = values;
      this.#version =
        this.#rows === undefined ? yield* this.#encodeResult(values) : yield* this.#encodeRows(values, edit);
    }
    const encoded = this.#rows?.bytes ?? bytesOf(this.#version.result!);
    this.#charge.resize(roundUp(this.#compiledBytes + this.#result.bytes + encoded));
    return this.#version;
  }

  *#encodeRows(values: readonly unknown[], edit: ListEdit | undefined): Steps<Version> {
    const rows = yield* this.#rows!.replace(values, edit);
    return rows === this.#version.rows ? this.#version : { rows };
  }

  /**
   * Encodes the result as JSON. Keeps the old version if the text is equal, as when only hidden fields have changed.
   */
  *#encodeResult(values: readonly unknown[]): Steps<Version> {
    const output = new Output(this.#charge);
    yield* new ResultWriter(this.#parts, output).write(this.#query.resultPart(), this.#result.resultOf(values));
    output.flush();
    // The text counts twice: once here, and once in a message.
    checkTextBytes(2 * bytesOf(output.chunks), this.#parts.limits);
    const old = this.#version.result;
    let isSame = old?.length === output.chunks.length;
    yield* each(
      this.#parts.scheduler,
      output.chunks.entries(),
      ([i, chunk]) => (isSame &&= equalPlain(chunk, old![i])),
    );
    return isSame ? this.#version : { result: output.chunks };
  }
}

function bytesOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}

/** The size of a whole version in a message. */
export function textBytesOf({ rows, result = [] }: Version): number {
  return rows?.textBytes ?? bytesOf(result);
}

/** Accepts every change, because the inbox passes on only those that the result must apply next. */
function schedule(): boolean {
  return true;
}

/** Rounds up to four significant bits, so that a charge rarely changes: each change visits all its users. */
function roundUp(bytes: number): number {
  const unit = 2 ** (Math.floor(Math.log2(bytes)) - 3);
  return Math.ceil(bytes / unit) * unit;
}
