// Extends the guard of a bare machine to the random functions of `node:crypto`, which programs import by name.

import { running } from './guarded-call.js';
import { RANDOMNESS, refuse } from './guarded-globals.js';
import { fromNode } from './heap-limits.js';

const FUNCTIONS = ['randomUUID', 'randomBytes', 'randomInt', 'randomFillSync'] as const;

let isGuarded = false;

/** Wraps the functions once, and for good. Outside the guard, they behave as before. */
export function guardNodeRandomness(): void {
  if (isGuarded) return;
  isGuarded = true;
  fromNode((node) => {
    const crypto = node.getBuiltinModule('node:crypto');
    for (const name of FUNCTIONS) {
      const guarded = new Proxy(crypto[name], {
        apply(original, self, args: unknown[]): unknown {
          if (running.call?.allowsNodeCrypto === false) refuse(`${name} of node:crypto`, RANDOMNESS);
          return Reflect.apply(original, self, args);
        },
      });
      Reflect.set(crypto, name, guarded);
    }
    // Updates the bindings of `import` (Node's documentation of `module.syncBuiltinESMExports`).
    node.getBuiltinModule('node:module').syncBuiltinESMExports();
  });
}
