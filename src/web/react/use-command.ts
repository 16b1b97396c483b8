import { useCallback, useInsertionEffect, useRef, useState } from 'react';

import type { Client } from '../client/client-types.js';
import type { Tables } from '../../core/facade.js';
import type { AnswerOf, InputOf } from '../../commands/command-types.js';

/** The error of a failed call. A `Rejection` and a `MemoirError` have a `code`; other errors may lack it. */
export interface CommandError extends Error {
  readonly code?: string | undefined;
  /** The data of a `Rejection`. */
  readonly data?: unknown;
  /** The message of a `Rejection` that is meant for the user. */
  readonly userMessage?: string | undefined;
}

/** What `useCommand` returns. */
export interface CommandState<I extends readonly unknown[], A> {
  /**
   * Runs the command. The function is stable across renders. You may ignore its promise: a failure is reported in
   * `error`, and causes an unhandled rejection only if the component has unmounted by then.
   */
  readonly run: (...input: I) => Promise<A>;
  /** True while a call waits for the server, or for the log of a durable store. */
  readonly isPending: boolean;
  /** The error of a failed call. The next call clears it. */
  readonly error: CommandError | undefined;
}

type Body = (tx: unknown, ...input: readonly unknown[]) => unknown;

interface Target {
  run(name: string, input: unknown): Promise<unknown>;
  transact(body: Body): { readonly result: unknown } | Promise<{ readonly result: unknown }>;
}

/**
 * Runs a command of a client, or a transaction on a local store, from a component. Returns `{ run, isPending, error }`:
 * `run` starts a call, and the other two report the state of the calls.
 *
 * The next call clears `error`.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir/core';
 * import { useCommand } from 'memoir/react';
 * import { createElement } from 'react';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 *
 * function Add() {
 *   const { run, error } = useCommand(store, (tx, id: string) => tx.tasks.insert({ id }));
 *   return createElement('button', { onClick: () => run('t1') }, error?.message ?? 'Add');
 * }
 * ```
 */
export function useCommand<S extends Tables, C, N extends keyof C & string>(
  client: Client<S, C>,
  name: N,
): CommandState<[input: InputOf<C[N]>], AnswerOf<Pick<C, N>>>;
export function useCommand<Tx, I extends readonly unknown[], A>(
  store: { transact(body: (tx: Tx) => never): unknown },
  body: (tx: NoInfer<Tx>, ...input: I) => A,
): CommandState<I, A>;
export function useCommand(target: object, command: unknown): CommandState<readonly unknown[], unknown> {
  const [pending, setPending] = useState(0);
  const [failure, setFailure] = useState<{ readonly target: object; readonly error: Error }>();
  const latest = useRef({ target, command, isMounted: true });
  // Unlike other effects, this one runs before those of children, and stays while Suspense hides the component.
  useInsertionEffect(() => {
    latest.current = { target, command, isMounted: true };
    return () => void (latest.current.isMounted = false);
  });

  const run = useCallback((...input: readonly unknown[]) => {
    setPending((count) => count + 1);
    setFailure(undefined);
    const called = latest.current.target;
    const result: Promise<unknown> = call(called as Target, latest.current.command, input)
      .finally(() => setPending((count) => count - 1))
      .catch((thrown: unknown) => {
        const error = thrown instanceof Error ? thrown : new Error(String(thrown), { cause: thrown });
        setFailure({ target: called, error });
        if (latest.current.isMounted) result.catch(() => undefined);
        throw thrown;
      });
    return result;
  }, []);
  // Hide the error if the client has changed, since the new one may belong to another user.
  return { run, isPending: pending > 0, error: failure?.target === target ? failure.error : undefined };
}

async function call(target: Target, command: unknown, input: readonly unknown[]): Promise<unknown> {
  if (typeof command === 'string') return target.run(command, input[0]);
  return (await target.transact((tx) => (command as Body)(tx, ...input))).result;
}
