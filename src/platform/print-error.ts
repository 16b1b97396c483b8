import { messageOf } from './error-message.js';

/** The default `onError`. Prints a warning as one paragraph, and any other error with its stack. */
export function printError(error: unknown): void {
  if ((error as { readonly isWarning?: unknown } | undefined)?.isWarning !== true)
    return console.error('memoir: unhandled error in a callback or in background work:', error);
  const { message, reason, stack = '', cause } = error as Error & { readonly reason: string };
  const why = cause === undefined || message.includes(messageOf(cause)) ? '' : `. Cause: ${messageOf(cause)}`;
  const place = callerIn(stack.replace(message, ''));
  console.error('memoir: warning:', `${message}${why} (${reason}${place === undefined ? '' : `, at ${place}`})`);
}

/** The innermost stack location in the user's own code. Undefined for background work, and in a single bundle. */
function callerIn(stack: string): string | undefined {
  // This file is two levels below the root of memoir's code, both in `src` and in `dist`.
  const root = placesIn(new Error('here').stack ?? '')[0]?.replace(/[^/\\]*[/\\][^/\\]*$/, '') ?? '';
  return placesIn(stack).find((place) => !place.startsWith(root) && !/^node:|node_modules/.test(place));
}

/** V8 writes a frame as `at name (place)` or `at place`, and other engines write `name@place`. */
function placesIn(stack: string): string[] {
  const frames = stack.matchAll(/^(?: +at (?:async )?(?:.*? \()?|.*?@)(.+:\d+:\d+)\)?$/gm);
  return Array.from(frames, ([, place]) => place!);
}
