import type { Observable } from 'rxjs';

export const ONLY_TYPES = Symbol('onlyTypes');

/** The `events` of a pipeline, through which `ofType` tells the run that it drops all other types. */
export type PipelineInput<A> = Observable<A> & {
  /** Returns the same events, for a subscriber that ignores those of other types. */
  [ONLY_TYPES]?: (types: readonly string[]) => Observable<A>;
};
