import type { Steps } from '../../../core/facade.js';
import { toWire } from '../../protocol/wire-values.js';
import type { Row } from '../access/policy.js';
import type { ResultPart } from '../access/user-query.js';
import { limitExceeded } from '../http/problems.js';
import type { RequestParts } from '../request-context.js';
import type { Output } from '../resources/output.js';

/** Writes one result of a query as JSON, with pauses. Rows that share their related rows each get a copy. */
export class ResultWriter {
  readonly #parts: RequestParts;
  readonly #output: Output;
  #rows = 0;

  constructor(parts: RequestParts, output: Output) {
    this.#parts = parts;
    this.#output = output;
  }

  /** @throws `ProblemError` if the result has too many rows or bytes, or does not fit the client's definitions */
  *write(part: ResultPart, result: unknown): Steps<void> {
    const { scheduler, limits } = this.#parts;
    const output = this.#output;
    if (result === null) return output.write('null');
    const isList = Array.isArray(result);
    if (isList) output.write('[');
    for (const [i, row] of ((isList ? result : [result]) as readonly Row[]).entries()) {
      if (++this.#rows > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
      if (scheduler.isDue()) yield;
      if (i > 0) output.write(',');
      if (part.related.size === 0) output.write(jsonOf(part.present(row)));
      else yield* this.#writeWithRelated(part, row);
    }
    if (isList) output.write(']');
  }

  *#writeWithRelated({ present, related }: ResultPart, row: Row): Steps<void> {
    const own = present(row);
    const names = Object.keys(own).filter((name) => own[name] !== undefined);
    // `toWire` escapes a `$` name only in a single-property object, so count own and related fields together.
    const isAlone = names.length + related.size === 1;
    const members =
      names.length === 1 ? `${JSON.stringify(names[0])}:${jsonOf(own[names[0]!])}` : jsonOf(own).slice(1, -1);
    this.#output.write(`{${members}`);
    let separator = members === '' ? '' : ',';
    for (const [name, { field, part }] of related) {
      this.#output.write(`${separator}${JSON.stringify(isAlone && name.startsWith('$') ? `$${name}` : name)}:`);
      yield* this.write(part, row[field]);
      separator = ',';
    }
    this.#output.write('}');
  }
}

function jsonOf(value: unknown): string {
  return JSON.stringify(toWire(value));
}
