// Extends the guard of a bare machine to the random functions of `node:crypto`, which programs import by name.

import { fromNode } from './heap-limits.js';
import { refuseRandomness } from './purity-guard.js';

const FUNCTIONS = ['randomUUID', 'randomBytes', 'randomInt', 'randomFillSync'] as const;

let isGuarded = false;

/** Wraps the functions once, and for good. Outside `strictly`, they behave as before. */
export function guardNodeRandomness(): void {
  if (isGuarded) return;
  isGuarded = true;
  fromNode((node) => {
    const crypto = node.getBuiltinModule('node:crypto');
    for (const name of FUNCTIONS) {
      const guarded = new Proxy(crypto[name], {
        apply(original, self, args: unknown[]): unknown {
          refuseRandomness(`${name} of node:crypto`);
          return Reflect.apply(original, self, args);
        },
      });
      Reflect.set(crypto, name, guarded);
    }
    // Updates the bindings of `import` (Node's documentation of `module.syncBuiltinESMExports`).
    node.getBuiltinModule('node:module').syncBuiltinESMExports();
  });
}
