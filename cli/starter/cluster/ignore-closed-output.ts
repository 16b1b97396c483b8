// Keeps the process running when its output cannot be written, as after the reader of a pipe has exited.
// Node reports that as an `error` event, which is fatal without a listener.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
