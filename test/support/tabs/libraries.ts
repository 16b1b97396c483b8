/** memoir as scripts that can be loaded many times, each time with other globals and with fresh module state. */
import { join } from 'node:path';
import { compileFunction } from 'node:vm';

import { buildSync } from 'esbuild';
import * as t from 'io-ts';
import * as rxjs from 'rxjs';

import type { connect } from '../../../src/entries/client.js';
import type { commandOn, Rejection } from '../../../src/entries/commands.js';
import type { createStore, openReplica, table } from '../../../src/entries/index.js';
import type { queryOn } from '../../../src/entries/query.js';
import type { serve, sessionTables } from '../../../src/entries/server.js';
import { root } from '../repository/repository.js';

export interface Definitions {
  readonly table: typeof table;
  readonly commandOn: typeof commandOn;
  readonly Rejection: typeof Rejection;
  readonly queryOn: typeof queryOn;
}

export interface ClientLibrary extends Definitions {
  readonly connect: typeof connect;
}

export interface ServerLibrary extends Definitions {
  readonly createStore: typeof createStore;
  readonly openReplica: typeof openReplica;
  readonly serve: typeof serve;
  readonly sessionTables: typeof sessionTables;
}

type Globals = Readonly<Record<string, unknown>>;

const PACKAGES: Globals = { 'io-ts': t, rxjs };

const DEFINITIONS = `
  export { table } from './core.js';
  export { commandOn, Rejection } from './commands.js';
  export { queryOn } from './query.js';`;

export const loadClient = loader<ClientLibrary>(bundle(`${DEFINITIONS} export { connect } from './client.js';`));

export const loadServer = loader<ServerLibrary>(
  bundle(`${DEFINITIONS}
    export { createStore, openReplica } from './index.js';
    export { serve, sessionTables } from './server.js';`),
);

/** @param resolveDir the folder from which `contents` imports */
export function bundle(contents: string, resolveDir = join(root, 'src/entries')): string {
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir },
    bundle: true,
    format: 'cjs',
    target: 'esnext',
    // Only a node loads Avro, and the package replaces that file in browsers.
    external: [...Object.keys(PACKAGES), '*/folder-codec.js'],
    write: false,
  });
  return outputFiles[0]!.text;
}

/** Compiles a CommonJS script as a function whose parameters hide the globals. Each call must give the same names. */
export function loader<Library>(script: string): (globals: Globals) => Library {
  let compiled: Function | undefined;
  return (globals) => {
    const module = { exports: {} };
    const scope = {
      ...globals,
      globalThis: Object.create(globalThis, Object.getOwnPropertyDescriptors(globals)) as unknown,
      module,
      require: (name: string) => PACKAGES[name],
    };
    compiled ??= compileFunction(script, Object.keys(scope), { filename: 'memoir-bundle.js' });
    Reflect.apply(compiled, undefined, Object.values(scope));
    return module.exports as Library;
  };
}
