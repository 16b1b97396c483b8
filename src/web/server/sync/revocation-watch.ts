// Tells a client when its open histories may have lost changes. A history can be visible through related rows that no
// subscription needs, for example if its row is deleted.
//
// A rule can only stop holding if a row that granted access goes, or one that denies it comes. Such a row is tested
// with its related rows of the current state. If those have changed as well, their own change is noticed.

import { equalPlain, type AnyChange, type Steps, type Tables, type View } from '../../../core/facade.js';
import { compileTest, retried, Run, type Condition } from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import { linksIn } from '../access/restrict.js';
import { fieldsIn } from '../access/rule-tests.js';
import { untimedMeter } from '../reads/log-reads.js';
import type { RequestContext } from '../request-context.js';
import type { ServerParts } from '../route.js';
import type { Step } from './timeline.js';

/** Beyond this many changes, the client is notified without testing them. That bounds the work per connection. */
const TESTED_MAX = 256;

/** A relation that a rule follows, at any depth. */
interface WatchedLink {
  readonly table: string;
  /** The version of a changed row that matters: the new one under a negation. */
  readonly version: 'before' | 'after';
  /** The fields that the rule reads of these rows. */
  readonly fields: readonly string[];
  readonly test: ReturnType<typeof compileTest>;
}

export class RevocationWatch {
  readonly #parts: ServerParts;
  readonly #context: RequestContext;
  readonly #onRevoked: () => void;
  /** By the table of a history. */
  readonly #links = new Map<string, readonly WatchedLink[]>();
  /** The rows that wait for their test. While there are any, a job is queued. */
  #untested: (readonly [WatchedLink, Row])[] = [];

  constructor(parts: ServerParts, context: RequestContext, onRevoked: () => void) {
    this.#parts = parts;
    this.#context = context;
    this.#onRevoked = onRevoked;
  }

  /** Sets the rules to watch, by table. Returns true if one is new, so that a revocation may have been missed. */
  watch(rules: ReadonlyMap<string, Condition>): boolean {
    for (const table of this.#links.keys()) if (!rules.has(table)) this.#links.delete(table);
    const added = [...rules].filter(([table]) => !this.#links.has(table));
    for (const [table, where] of added) this.#links.set(table, watchedLinks(where, false));
    return added.length > 0;
  }

  noteStep({ changes }: Step): void {
    const wasIdle = this.#untested.length === 0;
    for (const link of [...this.#links.values()].flat()) {
      const ofTable = changes.get(link.table) ?? [];
      if (this.#untested.length + ofTable.length > TESTED_MAX) {
        this.#onRevoked();
        continue;
      }
      for (const change of ofTable)
        if (mayRevoke(link, change)) this.#untested.push([link, change[link.version] as Row]);
    }
    if (!wasIdle || this.#untested.length === 0) return;
    // If the test fails, the client reads its histories again, and gets the error from there.
    this.#context.run(this.#testWaiting()).catch(this.#onRevoked);
  }

  *#testWaiting(): Steps<void> {
    const rows = this.#untested;
    this.#untested = [];
    if (yield* this.#parts.reader.present(this.#context, (view) => this.#hasMatch(rows, view))) this.#onRevoked();
  }

  *#hasMatch(rows: readonly (readonly [WatchedLink, Row])[], present: View<Tables>): Steps<boolean> {
    using charge = this.#context.charge();
    const run = new Run(present, untimedMeter(this.#parts, charge));
    for (const [{ test }, row] of rows) if (yield* retried(() => test(row, run))) return true;
    return false;
  }
}

function watchedLinks(where: Condition, isDenying: boolean): WatchedLink[] {
  if (where.kind === 'not') return watchedLinks(where.of, !isDenying);
  if (where.kind !== 'has') return 'of' in where ? where.of.flatMap((inner) => watchedLinks(inner, isDenying)) : [];
  const { table, key, where: inner } = where.link;
  const fields = [...key, ...fieldsIn(inner), ...linksIn(inner).flatMap(({ link }) => link.from)];
  const version = isDenying ? 'after' : 'before';
  return [{ table, version, fields, test: compileTest(inner) }, ...watchedLinks(inner, isDenying)];
}

function mayRevoke({ version, fields }: WatchedLink, change: AnyChange): boolean {
  if (change[version] === undefined) return false;
  const { before, after } = change as { readonly before?: Row; readonly after?: Row };
  return (
    before === undefined || after === undefined || fields.some((field) => !equalPlain(before[field], after[field]))
  );
}
