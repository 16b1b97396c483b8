import type { DurableStore, Projection, Tables, TablesOf } from 'memoir';
import type { InputOf } from 'memoir/commands';
import { serve } from 'memoir/server';

import type { shop } from './shop.js';

/** Deployments treat every release as if it had the types of the first. */
export type Release = typeof shop;
export type ShopStore<S extends Tables = Release['tables']> = DurableStore<S, Release['events']>;
type Commands = Release['commands'];

/** One way to run a program. Each method follows the manual's steps for that deployment. */
export interface Deployment {
  /** The store of each running process. */
  stores(): readonly ShopStore[];
  /** Runs a command as a server does, and resolves when every process has its batch. */
  run(name: keyof Commands, input: never): Promise<unknown>;
  /** What the server of each process passes to `serve`. Default: its store. */
  served?(): readonly object[];
  /** Starts the first release, or replaces the running one. */
  deploy(release: Release): Promise<void>;
  /** Makes a backup while the program runs. */
  backUp(): Promise<void>;
  /** Replaces the data by the backup, and continues with the same release. */
  restore(): Promise<void>;
  close(): Promise<void>;
}

/** Runs one command through a server that records it. */
export async function runServed(store: ShopStore, { commands }: Release, name: keyof Commands, input: never) {
  const handler = serve(store, { commands, record: true, authenticate: () => undefined });
  await handler.run(name, input, { user: { id: 'clerk' } }).finally(() => handler.close());
}

/** A deployment as a scenario sees it, with the types of each release. */
export function siteOf(deployment: Deployment) {
  const store = () => deployment.stores()[0]!;
  return {
    stores: () => deployment.stores(),
    /** Returns the offset of the command's batch. */
    async run<N extends keyof Commands>(name: N, input: InputOf<Commands[N]>): Promise<number> {
      await deployment.run(name, input as never);
      return store().head;
    },
    /** Asks the server of each process about a past state, as a user with these access rules. */
    readServed: (query: object, at: number, access: object) =>
      Promise.all(
        (deployment.served?.() ?? deployment.stores()).map((served) => {
          const handler = serve(served as ShopStore, { access, authenticate: () => undefined } as never);
          return handler.readAs({ id: 'clerk' }, query as never, { at }).finally(() => handler.close());
        }),
      ),
    async deploy<S extends Tables, const P extends readonly Projection[] = readonly []>(release: {
      readonly tables: S;
      readonly commands: object;
      readonly projections?: P;
      readonly rebuild?: 'online';
      readonly upgrades?: readonly object[];
    }) {
      await deployment.deploy(release as unknown as Release);
      return store() as unknown as ShopStore<S & TablesOf<P>>;
    },
    backUp: () => deployment.backUp(),
    async restore(): Promise<ShopStore> {
      await deployment.restore();
      return store();
    },
  };
}

export type Site = ReturnType<typeof siteOf>;
