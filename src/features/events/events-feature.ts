import type { EventDefinition } from './event.js';

export interface EventSettings {
  readonly events: ReadonlyMap<string, EventDefinition>;
  /** The prefixes of `streamsAsState`; undefined without that option. Its tables are among the definitions. */
  readonly streamPrefixes: readonly string[] | undefined;
}
