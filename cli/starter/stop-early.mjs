// Ends the process on a signal that arrives before main.ts listens for it. No request has been accepted by then.
// A container's first process ignores signals for which it has no handler: see pid_namespaces(7).
// This file is JavaScript, so that it runs before Node has loaded its TypeScript parser.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    if (process.listenerCount(signal) === 1) process.exit();
  });
}
