import { MemoirError, show } from '../../platform/errors.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';

/** The writable side of a table in `saved`. */
export interface WriteTarget {
  readonly name: string;
  readonly definition: TableDefinition;
  /** Returns the table in the current batch. Stops the pipeline and throws if there is no batch. */
  readonly writer: () => UntypedTableWriter;
  /** Applies a write, and returns it. The pipeline must emit it during the current batch. */
  readonly track: (write: PipelineWrite) => PipelineWrite;
  /** Returns a number that identifies the current event or change. */
  readonly inputId: () => number;
}

/** A `RowWrite` at run time. */
export class PipelineWrite {
  isEmitted = false;

  constructor(
    /** `scanned` means that `scanBy` has already applied the write. */
    readonly kind: 'put' | 'remove' | 'scanned',
    readonly target: WriteTarget,
    readonly key: unknown,
    readonly row: unknown,
  ) {}
}

const targets = new WeakMap<object, WriteTarget>();

/** A reader that outlives transactions: it forwards each read to the table that `current` returns. */
export function forwardingReader(current: () => UntypedTableReader): object {
  const { prototype } = UntypedTableReader;
  const reader = {};
  for (const name of Reflect.ownKeys(prototype)) {
    if (name === 'constructor') continue;
    const get = (): unknown => Reflect.get(current(), name);
    const value = (...args: readonly unknown[]): unknown => {
      const table = current();
      return Reflect.apply(Reflect.get(table, name) as () => unknown, table, args);
    };
    const isGetter = 'get' in Reflect.getOwnPropertyDescriptor(prototype, name)!;
    Object.defineProperty(reader, name, isGetter ? { get } : { value });
  }
  return reader;
}

export function savedTable(target: WriteTarget, current: () => UntypedTableReader): object {
  const table = forwardingReader(current);
  targets.set(table, target);
  return table;
}

/** @throws `OptionInvalid` */
export function targetOf(caller: string, table: object): WriteTarget {
  const target = targets.get(table);
  if (target !== undefined) return target;
  throw new MemoirError('OptionInvalid', `${caller} needs a table of \`saved\`, got ${show(table)}`);
}
