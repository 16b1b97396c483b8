import type { Bounds, RowLink, Schema } from '../answers.js';
import { hashOf, type Place } from './place.js';

/** What all parts of the page share. */
export interface Screen {
  readonly place: Place;
  readonly schema: Schema;
  readonly bounds: Bounds;
  /** Changes with a restore, an erasure or a deploy, after which nothing that was loaded may stay. */
  readonly historyId: string;
  /** The offset whose state is shown. */
  readonly offset: number;
  /**
   * The offset for requests: undefined for the newest state, since a store that keeps little history may already have
   * dropped the one that was the newest a moment ago.
   */
  readonly at: number | undefined;
  /** The offset that was shown before, to highlight what has changed. */
  readonly since: number | undefined;
  /** Navigates, by changing some properties of the current place. */
  go(change: Partial<Place>): void;
  /** Shows a message briefly, and at most until the next `go`. */
  tell(message: string, isError?: boolean): void;
  fail(error: unknown): void;
  /** Marks moments on the time slider. */
  mark(offsets: readonly number[]): void;
}

/**
 * A part of the page. Only the user interrupts or replaces anything. New batches wait for running loads
 * (`Newest.refresh`) and clicks (`whenReleased`), and then change only the nodes that differ (`draw`). If a load
 * fails, the part shows the error in place of its old content, which belongs to another moment or place.
 */
export interface Part {
  readonly element: HTMLElement;
  /** Called when the place or `historyId` has changed. */
  update(): void;
  /** Called when new batches may have changed what the part shows. */
  follow?(): void;
  /** Called after a deploy has changed the schema, and before `update`. */
  showSchema?(): void;
  /** Called when the part is replaced. */
  close?(): void;
}

/** Identifies the list that the view shows. While the id stays the same, only new batches change the rows. */
export function listIdOf({ place, historyId }: Screen): string {
  return `${historyId} ${hashOf({ ...place, row: '', batch: undefined, chart: false })}`;
}

/** Opens a row beside the view, at the same moment. */
export function openRow(screen: Screen, { table, key }: Pick<RowLink, 'table' | 'key'>): void {
  screen.go({ row: `${key} ${table}`, batch: undefined });
}

export function rowAt({ row }: Place): { readonly table: string; readonly key: string } | undefined {
  const end = row.indexOf(' ');
  return end < 0 ? undefined : { key: row.slice(0, end), table: row.slice(end + 1) };
}

export const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
