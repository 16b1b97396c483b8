// The types of Node 20 lack `node:sqlite`. These are the parts of @types/node 22 that the recipe and its tests use.
declare module 'node:sqlite' {
  type SQLInputValue = null | number | bigint | string | NodeJS.ArrayBufferView;
  type SQLOutputValue = null | number | bigint | string | Uint8Array;

  class DatabaseSync {
    constructor(path: string);
    exec(sql: string): void;
    prepare(sql: string): { all(...values: SQLInputValue[]): Record<string, SQLOutputValue>[] };
    close(): void;
  }
}
