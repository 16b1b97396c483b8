/** Calls `onError`, and logs anything that it throws, so that the caller can continue. */
export async function reportError(error: unknown, onError: (error: unknown) => unknown = console.error): Promise<void> {
  try {
    await onError(error);
  } catch (thrown) {
    console.error(thrown);
  }
}
