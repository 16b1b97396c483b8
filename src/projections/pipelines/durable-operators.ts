import { type Kept, StateIdentity } from './state-identity.js';
import { defer, isObservable, map, merge, mergeMap, type Observable, type OperatorFunction } from 'rxjs';

import { equalPlain } from '../../codecs/values/equality.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { scanStep, sortedScanStep, type Accumulator } from './durable-scan.js';
import { OperatorStates, type DurableRun } from './durable-state.js';
import type { DurableOperators, DurableOptions, DurableStep } from './durable-types.js';

type Step = <A, S, B>(
  name: string,
  next: (state: S | undefined, value: A) => DurableStep<S, B>,
  per: DurableOptions<A>['per'],
) => OperatorFunction<A, B>;

function needsOption(): never {
  throw invalid('durable', 'must be true for a pipeline that uses durable operators');
}

/** The operators of a pipeline without the option `durable`. */
export const REFUSING_OPERATORS: DurableOperators = {
  step: needsOption,
  scan: needsOption,
  pairwise: needsOption,
  distinctUntilChanged: needsOption,
  withLatestFrom: needsOption,
};

/**
 * Creates the operators for one subscription of a pipeline.
 *
 * Each operator stores its state under a name that the program gives. If the operators were numbered instead,
 * reordering two of them would swap their states.
 */
export function durableOperators(run: DurableRun): DurableOperators {
  const step = stepOperator(run);
  const identity = new StateIdentity(run);
  return {
    step: (name, next, options) => step(name, next, checked(name, options, ['per']).per),

    scan<A, S>(name: string, accumulator: Accumulator<S, A>, ...rest: [seed: S, options?: DurableOptions<A>]) {
      const [seed, options] = rest;
      const { per } = checked(name, options, ['per']);
      const refuseScan = (problem: string): never => refuse(run, name, problem);
      if (run.rules.version >= 1 && (rest as unknown[]).length === 0) refuseScan('needs a seed, as its third argument');
      const sorted = sortedScanStep(accumulator, seed);
      const ordered = scanStep(accumulator, seed, refuseScan, identity);
      identity.addSeed(name, seed);
      // A machine can switch its rules while a subscription lasts.
      const next: typeof ordered = (state, input) => (run.rules.version === 0 ? sorted : ordered)(state, input);
      return step(name, next, per);
    },

    pairwise: <A>(name: string, options?: DurableOptions<A>) =>
      step<A, Kept<A>, [A, A]>(
        name,
        (last, value) => ({
          state: identity.keep(value),
          emit: last === undefined ? [] : [identity.pair(last, value)],
        }),
        checked(name, options, ['per']).per,
      ),

    distinctUntilChanged<A>(name: string, options?: DurableOptions<A> & { equals?: (a: A, b: A) => boolean }) {
      const { per, equals = (a: A, b: A) => a === b || equalPlain(a, b) } = checked(name, options, ['per', 'equals']);
      const next = (last: Kept<A> | undefined, value: A): DurableStep<Kept<A>, A> =>
        last !== undefined && equals(...identity.pair(last, value))
          ? { state: last }
          : { state: identity.keep(value), emit: [value] };
      return step(name, next, per);
    },

    withLatestFrom: (name, other, keys) =>
      withLatestFrom(step, identity, name, other, checked(name, keys, ['per', 'otherPer'])),
  };
}

function withLatestFrom<A, B>(
  step: Step,
  identity: StateIdentity,
  name: string,
  other: Observable<B>,
  { per, otherPer }: DurableOptions<A> & { readonly otherPer?: (value: B) => unknown },
): OperatorFunction<A, [A, B]> {
  type Input = { readonly isOther: true; readonly value: B } | { readonly isOther: false; readonly value: A };
  if (!isObservable(other)) throw invalid(`durable.${name}`, `needs an Observable, got ${show(other)}`);
  if ((per === undefined) !== (otherPer === undefined))
    throw invalid(`durable.${name}`, 'needs both per and otherPer, or neither');
  const pair = step<Input, Kept<B>, [A, B]>(
    name,
    (latest, { isOther, value }) =>
      isOther
        ? { state: identity.keep(value) }
        : { state: latest, emit: latest === undefined ? [] : [[value, identity.restore(latest)]] },
    ({ isOther, value }) => (isOther ? otherPer?.(value) : per?.(value)),
  );
  // `other` is subscribed first, as in RxJS 7, so it counts for a value that comes from the same event.
  return (values) =>
    merge(
      other.pipe(map((value): Input => ({ isOther: true, value }))),
      values.pipe(map((value): Input => ({ isOther: false, value }))),
    ).pipe(pair);
}

/** Stops the pipeline, even if it catches the error. */
function refuse(run: DurableRun, name: string, problem: string): never {
  const error = invalid(`durable.${name}`, problem);
  run.fail(error);
  throw error;
}

/** Returns the operator on which all others are built. */
function stepOperator(run: DurableRun): Step {
  const names = new Set<string>();
  return <A, S, B>(
    name: string,
    next: (state: S | undefined, value: A) => DurableStep<S, B>,
    per?: (value: A) => unknown,
  ) =>
    (values: Observable<A>) => {
      if (names.has(name)) refuse(run, name, 'two operators have this name. Give each its own');
      names.add(name);
      const states = new OperatorStates(name, run);
      const outputs = oncePerValue(values, run, (value) => {
        const key = states.keyOf(per?.(value));
        const result = next(states.get(key) as S | undefined, value);
        if (!isPlainObject(result) || !('state' in result) || !Array.isArray(result.emit ?? []))
          refuse(run, name, `the function must return { state, emit: [...] }, got ${show(result)}`);
        states.set(key, result.state);
        return result.emit ?? [];
      });
      return defer(() =>
        run.isSubscribing()
          ? outputs
          : refuse(run, name, 'cannot start within a batch, as inside mergeMap. Move it out, and use the option per'),
      );
    };
}

/**
 * Calls `step` once for each value, however many branches subscribe: within one event or change, a later branch gets
 * the results of the first. Unlike `share`, this keeps the order in which the branches of plain operators emit.
 */
function oncePerValue<A, B>(values: Observable<A>, { inputId }: DurableRun, step: (value: A) => readonly B[]) {
  let known = { id: inputId(), results: [] as (readonly B[])[] };
  return defer(() => {
    let position = { id: inputId(), index: 0 };
    return values.pipe(
      mergeMap((value) => {
        const id = inputId();
        if (known.id !== id) known = { id, results: [] };
        if (position.id !== id) position = { id, index: 0 };
        return (known.results[position.index++] ??= step(value));
      }),
    );
  });
}

/** Checks the name and the options of an operator. @throws `DefinitionInvalid` */
function checked<O extends object>(name: unknown, options: O | undefined, known: readonly string[]): Partial<O> {
  if (typeof name !== 'string' || name === '')
    throw invalid('durable', `the first argument of an operator must be its name, got ${show(name)}`);
  if (options === undefined) return {};
  if (!isPlainObject(options))
    throw invalid(`durable.${name}`, `the options must be { ${known.join(', ')} }, got ${show(options)}`);
  refuseUnknownOptions(`durable.${name}.`, options, known);
  return options;
}
