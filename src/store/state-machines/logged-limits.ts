import { measureRows } from '../../engine/tables/row-size.js';
import { limitsIn, replaceLimits, type NamedLimits } from '../../log/system-catalog/limits.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import type { QuotaParts } from '../../constraints/quotas/quotas-feature.js';

type LimitParts = EncodingParts & QuotaParts;

/** Enforces the limits recorded in a store's log, or those of the store's options while the log has none. */
export class LoggedLimits {
  /** The limits in this node's options. */
  readonly own: NamedLimits;
  readonly #parts: LimitParts;
  #adopted: ReadonlyMap<string, number> | undefined;

  constructor(parts: LimitParts) {
    this.#parts = parts;
    const { settings } = parts;
    const { rowBytesMax, batchChangesMax, batchBytesMax, filterRows } = settings;
    const quotas = parts.quotas
      .stats()
      .map(({ table, unit, limit }) => [table === undefined ? unit : `${unit}.${table}`, limit] as const);
    const all = [...Object.entries({ rowBytesMax, batchChangesMax, batchBytesMax, filterRows }), ...quotas];
    this.own = Object.fromEntries(all.filter(([, limit]) => limit !== Infinity));
  }

  /** The limits in the log; undefined if it has none. */
  get logged(): NamedLimits | undefined {
    return limitsIn(this.#parts.metadata.settings);
  }

  /** Replaces the limits in the log. They apply from the next transaction on. */
  record(tx: OpenTransaction, limits: NamedLimits): void {
    replaceLimits(tx, this.logged, limits);
  }

  /** Call before each transaction. */
  adopt(): void {
    const { metadata, engine, quotas, settings } = this.#parts;
    if (this.#adopted === metadata.settings) return;
    this.#adopted = metadata.settings;
    const limits = this.logged ?? this.own;
    for (const name of ['rowBytesMax', 'batchChangesMax', 'batchBytesMax'])
      Object.assign(settings, { [name]: limits[name] ?? Infinity });
    engine.filterRows = limits['filterRows'] ?? Infinity;
    quotas.clear();
    const add = (table: string | undefined, suffix: string): void => {
      for (const unit of ['rows', 'bytes'])
        if (Object.hasOwn(limits, unit + suffix)) quotas.add(table, { [unit]: limits[unit + suffix] });
    };
    add(undefined, '');
    for (const name of [...engine.tables.keys()].sort()) {
      add(name, `.${name}`);
      const { rowSize, rows } = engine.tables.get(name)!;
      if ((limits['bytes'] ?? limits[`bytes.${name}`]) !== undefined) measureRows(rowSize, rows.entries());
    }
  }
}
