import type { Skipped } from 'memoir';
import { systemTable } from 'memoir/internal';

import { fieldsOf, type StoreSchema, type TableSchema } from '../data/schema.js';
import { printable, type Terminal } from './terminal.js';

export function rangeText({ floor, head }: { readonly floor: number; readonly head: number }): string {
  return head < floor ? 'no batches' : `batches ${floor} to ${head}`;
}

/** Says on standard error what a command has left out, so that its output stays as scripts expect it. */
export function warnOfSkipped(terminal: Terminal, skipped: readonly Pick<Skipped, 'message'>[] = []): void {
  for (const { message } of skipped) terminal.warn(printable(`memoir: skipped ${message}`));
}

/** A node of memoir 0.13 or earlier can have diverged. Its folder and its backups record that. */
export function warnOfDivergence(terminal: Terminal, { divergedAt }: { readonly divergedAt?: number }): void {
  if (divergedAt === undefined) return;
  terminal.warn(`memoir: these are the data of a node that has diverged from its cluster at entry ${divergedAt}`);
}

export function countOf(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

export function schemaJson({ tables, events }: StoreSchema): object {
  return {
    tables: tables.map(({ name, primaryKey, row }) => ({
      name,
      primaryKey,
      fields: fieldsOf(row).map((field) => field.name),
      ...(systemTable({ name, primaryKey }) && { system: true }),
    })),
    events: events.map(({ name }) => name),
  };
}

export function schemaLines({ tables, events }: StoreSchema): readonly string[] {
  return [
    ...tables.filter((table) => !systemTable(table)).map((table) => `table    ${tableText(table)}`),
    ...events.map(({ name }) => `event    ${printable(name)}`),
    ...tables.filter(systemTable).map((table) => `system   ${tableText(table)}`),
  ];
}

function tableText({ name, primaryKey, row }: TableSchema): string {
  const fields = fieldsOf(row).map((field) => (primaryKey.includes(field.name) ? `${field.name} (key)` : field.name));
  return printable(`${name}: ${fields.join(', ')}`);
}
