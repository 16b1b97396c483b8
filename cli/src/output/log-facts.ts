import { fieldsOf, type StoreSchema } from '../data/schema.js';
import { printable } from './terminal.js';

export function rangeText({ floor, head }: { readonly floor: number; readonly head: number }): string {
  return head < floor ? 'no batches' : `batches ${floor} to ${head}`;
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
    })),
    events: events.map(({ name }) => name),
  };
}

export function schemaLines({ tables, events }: StoreSchema): readonly string[] {
  return [
    ...tables.map(({ name, primaryKey, row }) => {
      const fields = fieldsOf(row).map((field) =>
        primaryKey.includes(field.name) ? `${field.name} (key)` : field.name,
      );
      return `table    ${printable(`${name}: ${fields.join(', ')}`)}`;
    }),
    ...events.map(({ name }) => `event    ${printable(name)}`),
  ];
}
