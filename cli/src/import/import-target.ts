import type { AnyStore, Events, Tables } from 'memoir';

import type { Program } from '../data/definitions.js';
import { EXIT, Failure } from '../failure.js';
import type { StoredLog } from '../data/stored-log.js';
import type { TableSchema } from '../data/schema.js';
import type { GivenRow } from './input-rows.js';
import { keyOf, writeRows, type OnConflict } from './row-writer.js';

/** Where an import writes to: the log, or the program that has it open. */
interface ImportTarget {
  /** The store to check the rows on first. Undefined for a running program, which must not wait for that check. */
  readonly checked: Pick<AnyStore<Tables, Events>, 'with'> | undefined;
  /** Writes rows in one transaction. */
  write(rows: readonly GivenRow[], meta: Readonly<Record<string, string>>): Promise<unknown>;
  close(): Promise<void>;
}

interface TargetParts {
  readonly program: Program;
  readonly stored: StoredLog;
  readonly table: TableSchema;
  readonly onConflict: OnConflict;
}

export async function openTarget(parts: TargetParts): Promise<ImportTarget> {
  const { program, stored, table, onConflict } = parts;
  const running = await stored.askProgram({ kind: 'ping' });
  if (running?.isNode === true)
    throw new Failure(EXIT.failed, 'a node of a cluster takes no import: add the rows with a command of the program');
  if (running === undefined) {
    const store = await stored.openToWrite(program);
    return {
      checked: store,
      write: (rows, meta) => store.transact((tx) => writeRows(tx, table, rows, onConflict), { meta }),
      close: () => store.close(),
    };
  }
  return {
    checked: undefined,
    async write(given, meta) {
      const rows = given.map(({ row }) => ({ key: keyOf(table, row), row }));
      if ((await stored.askProgram({ kind: 'write', table: table.name, rows, onConflict, meta })) === undefined)
        throw new Failure(EXIT.failed, 'the program has ended: repeat the command, and the import goes on from there');
    },
    close: () => Promise.resolve(),
  };
}

/** Whether the target is known to encode rows as Avro. */
export function isAvroTarget(stored: StoredLog): Promise<boolean> {
  return stored.askProgram({ kind: 'getCodec' }).then(
    (answer) => (answer === undefined ? stored.writesAvro() : answer.codec === 'avro'),
    // A dry run needs no access to the socket.
    () => false,
  );
}
