// Middleware runs only once per request. If `authenticate` reads the user that middleware has put on `source`, later
// calls for a stream never notice a logout. If it reads only a cookie there, and looks up the session, they do.

import type { Warn } from '../../core/facade.js';
import type { Authenticate } from './login.js';
import type { RequestContext } from './request-context.js';

/** Calls `authenticate` once more, and warns if it reads the user's id from the source, wherever that is. */
export async function warnOfFixedUser(authenticate: Authenticate, context: RequestContext, warn: Warn): Promise<void> {
  const { head, source } = context.incoming;
  const read = new Set<string>();
  try {
    const login = await authenticate(head, observed(source, read));
    if (login === undefined || login === null || !read.has(String(login.user.id))) return;
  } catch {
    // `authenticate` may need the original source, for example as a map key. The regular calls report real failures.
    return;
  }
  warn(
    'LogoutUnseen',
    { path: 'authenticate' },
    () =>
      'a middleware has put the user on the request, so `authenticate` may never see a logout while a stream ' +
      'is open: pass `reconnectMs: 60_000` to serve, or `Infinity` if `authenticate` looks up the session or you ' +
      'call `disconnect`',
  );
}

/**
 * Proxies a value to record the strings and numbers read from it. Ignores method results, which may be fresh lookups.
 */
function observed(value: unknown, read: Set<string>): unknown {
  if (typeof value === 'string' || typeof value === 'number') read.add(String(value));
  if (typeof value !== 'object' || value === null) return value;
  return new Proxy(value, {
    get(_, name) {
      // Getters and methods get the object itself, since they may use private fields.
      const member: unknown = Reflect.get(value, name);
      if (typeof member !== 'function') return observed(member, read);
      return new Proxy(member, { apply: (method, _this, args) => Reflect.apply(method, value, args) });
    },
  });
}
