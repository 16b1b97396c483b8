import type { Row } from '../../codecs/definitions/index-definition.js';
import { EVENTS_TABLE, STREAMS_TABLE } from '../../codecs/schema/table-roles.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { ViewFacade } from '../../engine/views/view.js';
import { hasForgottenStream } from '../../log/system-catalog/streams.js';
import { inReadScope } from '../../platform/async/read-scope.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { pastScope } from '../../history/partial/state-walk.js';
import type { ReadOptions } from '../../history/past-types.js';
import { EventReads, type OpenStream } from './async-stream.js';
import { checkSavedState, type DecideOptions } from './decider.js';
import type { EventParts } from './events-feature.js';
import { skippedCheck } from './skipped-check.js';
import { openStream } from './stream-methods.js';
import { StateStream, type AnyStream } from './stream-state/state-stream.js';
import type { EventRow, StreamRow } from './stream-state/stream-tables.js';

/** Options of `deciderStateAt`. */
export interface DeciderStateOptions<S> extends ReadOptions, Pick<DecideOptions<S>, 'from'> {}

/** The result of `deciderStateAt`. */
export interface DeciderState<S> {
  readonly state: S;
  /** The position of the last event that the state includes; 0 for a stream without events. */
  readonly position: number;
}

export interface StreamFold<S> extends DeciderStateOptions<S> {
  readonly stream: string;
  readonly by: { readonly initialState: () => S; readonly evolve: (state: S, event: never) => S };
}

/** Folds the events that a stream had at the offset of a view. */
export function* foldPastStream<S>(parts: EventParts, view: ViewFacade, fold: StreamFold<S>): Steps<DeciderState<S>> {
  const opened = openStream(parts, fold.stream);
  return yield* settled(
    new EventReads(parts, opened.logged, fold.signal).run(() => foldOpen(parts, view, opened, fold)),
  );
}

function foldOpen<S>(parts: EventParts, view: ViewFacade, opened: OpenStream, fold: StreamFold<S>): DeciderState<S> {
  const { by, from } = fold;
  const stream = mayHaveLostEvents(parts, opened.stream) ? streamIn(parts, view, opened.logged) : opened.stream;
  if (from !== undefined) {
    checkSavedState(from, stream);
    refuseLaterState(from.position, stream, view.offset);
  }
  const start = stream instanceof StateStream ? stream.start : 1;
  const scope = pastScope(parts);
  let { state, position } = from ?? { state: inReadScope(scope, () => by.initialState()), position: start - 1 };
  const first = position + 1;
  const evolve = (before: S, event: unknown): S => inReadScope(scope, () => by.evolve(before, event as never));
  for (const event of stream.read({ from: first })) {
    if (event.offset > view.offset) break;
    state = evolve(state, event);
    position = event.position;
  }
  skippedCheck(parts.settings)(stream.name, first);
  return { state, position };
}

function mayHaveLostEvents({ metadata }: EventParts, stream: AnyStream): boolean {
  return stream instanceof StateStream && (stream.start > 1 || hasForgottenStream(metadata.sequences));
}

/** A stream of `streamsAsState` as a past state has it, before later transactions truncated it or reused its name. */
function streamIn({ settings, metadata }: EventParts, view: ViewFacade, logged: AnyStream): AnyStream {
  const { name } = logged;
  const tables = view as unknown as Readonly<Record<string, UntypedTableReader>>;
  // The log finds events by the name of their stream, which can belong to another stream once it is forgotten.
  const older = hasForgottenStream(metadata.sequences) ? undefined : logged;
  const row = tables[STREAMS_TABLE]!.get(name) as StreamRow | undefined;
  if (row === undefined && older !== undefined) return older;
  const stored = [...tables[EVENTS_TABLE]!.scan('primaryKey', { prefix: [name] })] as EventRow[];
  const byPosition = new Map<unknown, Row>(stored.map((event) => [event.position, event]));
  return new StateStream({
    name,
    head: stored.at(-1)?.position ?? (row?.floor ?? 1) - 1,
    events: settings.events,
    rules: settings.rules,
    skippedEvents: settings.skippedEvents,
    rows: (table, [, position]) => (table === STREAMS_TABLE ? row : byPosition.get(position)),
    older,
    own: [],
    truncated: () => 1,
  });
}

function refuseLaterState(position: number, stream: AnyStream, offset: number): void {
  if (position < stream.floor) return;
  const [last] = stream.read({ from: position, to: position });
  if (last === undefined || last.offset <= offset) return;
  const message = `the saved state includes batch ${last.offset}: pass one from offset ${offset} or earlier`;
  throw new MemoirError('Conflict', message, { stream: stream.name, requested: position });
}
