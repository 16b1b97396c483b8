// For tests that read the tables and messages of stored programs, whose definitions have no types here.

type Row = Readonly<Record<string, unknown>>;

interface Reader {
  readonly size: number;
  get(key: string): Row | undefined;
  scan(): Iterable<Row>;
}

export function tableIn(db: object, name: string): Reader {
  return (db as Readonly<Record<string, Reader>>)[name]!;
}

export function asMessage(item: object) {
  return item as {
    readonly changes: readonly { readonly key: string }[];
    readonly events: readonly { readonly data: { readonly id: string } }[];
    readonly ack: () => void;
  };
}
