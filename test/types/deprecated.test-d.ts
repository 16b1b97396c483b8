import { describe, expectTypeOf, it } from 'vitest';

import type { Entry, ReadableShelf, Shelf } from 'memoir';
import type { Condition, InspectorServerOptions, RowTest, ServeOptions } from 'memoir/inspector';
import type { LogEntry, ReadableSnapshotStore, SnapshotStore } from 'memoir/log';

describe('deprecated type names', () => {
  it('are the same types as their new names', () => {
    expectTypeOf<Shelf>().toEqualTypeOf<SnapshotStore>();
    expectTypeOf<ReadableShelf>().toEqualTypeOf<ReadableSnapshotStore>();
    expectTypeOf<Entry>().toEqualTypeOf<LogEntry>();
    expectTypeOf<Condition>().toEqualTypeOf<RowTest>();
    expectTypeOf<ServeOptions>().toEqualTypeOf<InspectorServerOptions>();
  });
});
